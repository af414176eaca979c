// SPDX-License-Identifier: Apache-2.0

#include "container/network/mtu.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <stdio.h>
#include <sys/ioctl.h>

#include "base/fd.h"

#define FAR_ADDRESS "203.0.113.1" // reserved for documentation, so only a default route leads there

int mtu_of_device(int fd, const char *device)
{
    struct ifreq request = {0};
    snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", device);
    return ioctl(fd, SIOCGIFMTU, &request) < 0 ? 0 : request.ifr_mtu;
}

bool mtu_lower(int fd, const char *device, int mtu)
{
    struct ifreq request = {.ifr_mtu = mtu};
    snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", device);
    return mtu_of_device(fd, device) <= mtu || ioctl(fd, SIOCSIFMTU, &request) == 0;
}

static int find_narrowest(void)
{
    AUTO_CLOSE int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    struct ifaddrs *all;
    int least = MTU_ETHERNET;
    if (getifaddrs(&all) < 0)
        return least;
    for (const struct ifaddrs *a = all; a != NULL; a = a->ifa_next) {
        bool is_used = a->ifa_addr != NULL && a->ifa_addr->sa_family == AF_INET &&
                       (a->ifa_flags & IFF_UP) != 0;
        int mtu = is_used ? mtu_of_device(fd, a->ifa_name) : 0;
        if (mtu > 0 && mtu < least)
            least = mtu;
    }
    freeifaddrs(all);
    return least;
}

// A connected socket also knows a VPN's routing rules, and an MTU that only the route has.
int mtu_of_default_route(void)
{
    const struct sockaddr_in far = {.sin_family = AF_INET,
                                    .sin_addr.s_addr = inet_addr(FAR_ADDRESS)};
    AUTO_CLOSE int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    int mtu;
    if (connect(fd, (const struct sockaddr *)&far, sizeof(far)) < 0 ||
        getsockopt(fd, IPPROTO_IP, IP_MTU, &mtu, &(socklen_t){sizeof(mtu)}) < 0)
        return 0;
    return mtu;
}

int mtu_of_uplink(void)
{
    int mtu = mtu_of_default_route();
    return mtu == 0 ? find_narrowest() : mtu < MTU_ETHERNET ? mtu : MTU_ETHERNET;
}
