// SPDX-License-Identifier: Apache-2.0
//
// Takes the place of the binding in a libmesos.so that is built without a JDK. A JVM that loads the
// library gets an error that says so. There is no jni.h here; the JNI specification fixes the
// positions in its tables of functions.

enum { JNI_ERR = -1, JNI_VERSION_1_6 = 0x10006 };

struct env_functions {
    void *first[6];
    void *(*find_class)(void *env, const char *name);
    void *between[7];
    int (*throw_new)(void *env, void *class, const char *message);
};

struct vm_functions {
    void *first[6];
    int (*get_env)(void *vm, struct env_functions ***ret_env, int version);
};

int JNI_OnLoad(struct vm_functions **vm, void *reserved);

int JNI_OnLoad(struct vm_functions **vm, void *)
{
    struct env_functions **env;
    if ((*vm)->get_env(vm, &env, JNI_VERSION_1_6) != 0)
        return JNI_ERR;
    void *class = (*env)->find_class(env, "java/lang/UnsatisfiedLinkError");
    if (class)
        (*env)->throw_new(env, class,
                          "This libmesos.so was built without a JDK, so it has no binding for the "
                          "JVM. Install a JDK (Debian: default-jdk-headless) and run 'make' again, "
                          "or use the library of Meseta's package or archive.");
    return JNI_ERR;
}
