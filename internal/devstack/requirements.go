package devstack

import (
	"fmt"
	"strings"

	"golang.org/x/mod/semver"
)

// mustBeLinux refuses other systems: a stack is installed by apt-get, and watched through /proc.
func mustBeLinux(system string) error {
	if system == "linux" {
		return nil
	}
	return fmt.Errorf("the demo and the tests start servers of their own, which needs Linux, and this is %s. "+
		"Run them on Debian 12 or a relative, as root or with sudo; a virtual machine or a container will do. All other commands work here", system)
}

// mustHaveApt names what a person has to install where we cannot.
func mustHaveApt(missing []string) error {
	if onPath("apt-get")() {
		return nil
	}
	return fmt.Errorf("this machine lacks %s (by their names in Debian), and has no apt-get to install them. "+
		"Put them on the PATH, with PostgreSQL in /usr/lib/postgresql/VERSION/bin, or use Debian 12 or a relative", strings.Join(missing, ", "))
}

// A requirement is the oldest version of a server that the product works with.
type requirement struct{ server, oldest, choice string }

var (
	redisRequirement    = requirement{"Redis", "7.0", "DEVSTACK_REDIS=redis-8.8"}
	postgresRequirement = requirement{"PostgreSQL", "15", "DEVSTACK_POSTGRES=18"}
)

func (r requirement) check(found program) error {
	if semver.Compare("v"+found.version, "v"+r.oldest) >= 0 {
		return nil
	}
	return fmt.Errorf("%[1]s %[2]s in %[3]s is too old: %[4]s or later is needed. Install a newer one, or put micromamba on the PATH and set %[5]s",
		r.server, found.version, found.path, r.oldest, r.choice)
}
