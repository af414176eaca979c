# SPDX-License-Identifier: Apache-2.0
"""No decision depends on the words of a message. Use a code of src/base/codes.h instead.

The check finds a comparison with several words, and a search for any word in what is named like a message. It follows macros and
constants. It cannot follow a text through a function's parameter or a table.
"""

import os
import re

READERS = {"src/core/model/sentences.c", "web/assets/sentences.js"}

# (the file's name, a part of the match). These texts are no messages of ours.
FORMATS = {
    ("task_message.c", "Real-time signal"): "the C library's name of a signal",
    ("mesos_read.c", "Command Executor"): "the name of Mesos' executor",
    ("handover.c", "HANDOVER_FENCE"): "the target of a link",
    ("run.c", "docker run --help"): "cuts off Docker's advice",
    ("registry.c", "message"): "a member of JSON",
    ("zk.c", "ZOO_"): "the level in a line of ZooKeeper's library",
    ("pmi_relay.c", "GREETING"): "the PMI protocol",
    ("warnings.c", "docker_options"): "a list of names",
    ("logger.c", "allowed"): "a list of names",
    ("gpu_nvidia.c", "lost %u"): "the protocol of mesos-gpus",
    ("images.c", "PULL_DIGEST_LINE"): "the protocol of mesos-image",
    ("migrations.c", "GUARD"): "a mark in a stored definition",
    ("flags.c", "EMPTY_FOLDER"): "a mark in a row of flags",
}

STRING = r'"(?:[^"\\\n]|\\.)*"'
ATOM = STRING + r"""|'(?:[^'\\]|\\.)'|[^()"]"""
C_MATCH = re.compile(r"\b(strstr|strcasestr|memmem|sscanf|fnmatch|text_starts_with|text_ends_with|strn?cmp|strn?casecmp|text_is_equal\w*)"
                     r"\(((?:{0}|\((?:{0}|\((?:{0})*+\))*+\))*+)\)".format(ATOM))
C_CONSTANT = re.compile(r"(?:#define (\w+)[ \\\n]+|\b(\w+)\[\]\s*=\s*)((?:%s[\s\\]*)+)" % STRING)
JS_STRING = r"""(?:'(?:[^'\\\n]|\\.)*'|%s|`[^`$\n]*`)""" % STRING
JS_PATTERN = r"/(?![*/])(?:[^/\\\n\[]|\\.|\[[^\]\n]*\])+/\w*"
JS_MATCH = re.compile(r"\.(?:includes|startsWith|endsWith|indexOf|match|matchAll|search)\((%s|%s)"
                      r"|[!=]== (%s)|(?<=[(!\s])(%s)\.(?:test|exec)\("
                      % (JS_STRING, JS_PATTERN, JS_STRING, JS_PATTERN))
WORDS = re.compile(r"[A-Za-z]{2}[,:]? [A-Za-z]|\b[45]\d\d [A-Z][a-z]+\.")
# It reads a sentence whatever code came with it. Only these files have no code to ask first.
BARE_READER = re.compile(r"\bsentence_wait_status\(")
BARE_USERS = {"causes.c", "mesos_tasks.c", "sentences.h"}
MESSAGE = re.compile(r"\b(message|warning|refusal|obstacle|why|problem|undone|fault|failure)\b(?!->)|\b(err|why|error)(->|\.)text")


def find_constants(text):
    return {macro or array: value for macro, array, value in C_CONSTANT.findall(text)}


def find_in_c(text, macros):
    constants = macros | find_constants(text)
    for match in C_MATCH.finditer(text):
        function, arguments = match.groups()
        if "command->name" in arguments or "CLI_FROM_" in arguments:  # names, such as "app deploy"
            continue
        bare = re.sub(STRING, "", arguments)
        texts = re.findall(STRING, " ".join([arguments] + [constants.get(name, "") for name in re.findall(r"(?<![>.])\b\w+", bare)]))
        is_search = "cmp" not in function and "is_equal" not in function
        if any(WORDS.search(one) for one in texts) or (is_search and MESSAGE.search(bare) and re.search(r"[A-Za-z]{3}", "".join(texts))):
            yield match


def find_in_js(text):
    return (match for match in JS_MATCH.finditer(text) if WORDS.search("".join(one or "" for one in match.groups())))


def find_faults(texts, excuses):
    """`texts` maps paths to their contents."""
    macros = {}
    for path, text in texts.items():
        macros |= find_constants(text) if path.endswith(".h") else {}
    faults, used = [], set()
    for path, text in texts.items():
        if path in READERS:
            continue
        matches = list(find_in_js(text) if path.endswith(".js") else find_in_c(text, macros))
        if os.path.basename(path) not in BARE_USERS:
            matches += BARE_READER.finditer(text)
        for match in matches:
            fitting = {(name, part) for name, part in excuses if name == os.path.basename(path) and part in match[0]}
            used |= fitting
            if not fitting:
                faults.append("%s:%d matches English: %s" % (path, text.count("\n", 0, match.start()) + 1, " ".join(match[0].split())))
    return faults + ["%s no longer matches '%s': remove its row" % row for row in sorted(set(excuses) - used)]


def check_sentences_see():
    """The check finds each way to match a sentence, and passes what is no sentence."""
    header = '#define GONE_TEXT \\\n    "The agent is gone"\n'
    bad = [("a.c", 'strstr(text, "has been removed")'), ("a.c", "text_ends_with(f(s, g(1)), GONE_TEXT)"),
           ("a.c", 'strstr(err->text, "DRAINING")'),
           ("a.c", 'strcmp(s,\n "Not found") == 0'), ("a.c", 'sscanf(s, "exited with %d", &n)'),
           ("a.c", 'char mark[] = "is ignored"; strstr(s, mark)'),
           ("a.js", "x = !/^Not started/.test(s)"), ("a.js", "s.includes('was changed')"), ("a.js", "s === 'Not found'"),
           ("a.js", "s !== '403 Forbidden.'"), ("a.c", "sentence_wait_status(s) >= 0")]
    good = [("a.c", 'strstr(url, "://")'), ("a.c", "strcmp(a->message, b->message)"), ("a.c", 'strncmp(value, "Basic ", 6)'),
            ("a.c", 'log_info("has been removed")'), ("a.js", "x = /^TASK_/.test(s)"), ("src/core/model/sentences.c", bad[0][1])]
    faults = ["%r passes" % text for path, text in bad if not find_faults({"a.h": header, path: text}, [])]
    faults += ["%r is refused" % text for path, text in good if find_faults({"a.h": header, path: text}, [])]
    return faults + ([] if find_faults({}, [("a.c", "gone")]) else ["a needless excuse passes"])
