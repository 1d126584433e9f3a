package consumer

import (
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// runningProgram is this very binary, even if an upgrade has replaced or deleted its file.
func runningProgram() (string, error) { return "/proc/self/exe", nil }

// createUnnamedFile needs no writable file system.
func createUnnamedFile() (*os.File, error) {
	const name = "settings"

	descriptor, err := unix.MemfdCreate(name, unix.MFD_CLOEXEC)
	if err != nil {
		return nil, err
	}

	return os.NewFile(uintptr(descriptor), name), nil
}

// nameFile holds the name by which ps and pkill know the process. Executing [runningProgram] changes it to "exe".
const nameFile = "/proc/self/comm"

func processName() string {
	name, _ := os.ReadFile(nameFile) // A lost name is no reason to stop consuming.
	return strings.TrimSuffix(string(name), "\n")
}

func setProcessName(name string) { _ = os.WriteFile(nameFile, []byte(name), 0) }
