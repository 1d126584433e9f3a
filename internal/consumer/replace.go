package consumer

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"strings"
	"syscall"

	"github.com/seckill/reconciler/internal/config"
)

// These variables are no settings. A consumer that has left its group sets them for its replacement.
const (
	rejoinVariable   = "SECKILL_CONSUMER_REJOINS"
	handoverVariable = "SECKILL_CONSUMER_HANDOVER_FD"
)

// handover is what a replacement inherits. It has secrets, so it is passed in a pipe, and not in a file or the environment.
type handover struct {
	Settings    config.Config
	ProcessName string
}

// ReplaceProcess closes the connections of RocketMQ's library, which cannot shut down. It keeps the process id, so a
// service manager sees no exit. It returns only if it fails.
func ReplaceProcess(settings config.Config) error {
	program, err := runningProgram()
	if err != nil {
		return fmt.Errorf("find this program, to run it again: %w", err)
	}

	if err := handOver(settings); err != nil {
		return fmt.Errorf("hand the settings over, to run this program again: %w", err)
	}

	err = syscall.Exec(program, os.Args, os.Environ()) //nolint:gosec // It repeats its own command line.

	return fmt.Errorf("run %s again: %w", program, err)
}

// runningProgram is this very binary on Linux, even if an upgrade has replaced or deleted its file.
func runningProgram() (string, error) {
	if runtime.GOOS == "linux" {
		return "/proc/self/exe", nil
	}

	return os.Executable()
}

// On Linux, nameFile holds the name by which ps and pkill know the process. Executing [runningProgram] changes it to "exe".
const nameFile = "/proc/self/comm"

func processName() string {
	name, _ := os.ReadFile(nameFile) // A lost name is no reason to stop consuming.
	return strings.TrimSuffix(string(name), "\n")
}

func setProcessName(name string) { _ = os.WriteFile(nameFile, []byte(name), 0) }

func handOver(settings config.Config) error {
	content, err := json.Marshal(handover{Settings: settings, ProcessName: processName()}) //nolint:musttag // Only TakeOver reads it.
	if err != nil {
		return err
	}

	inherited, err := pipeWith(content)
	if err != nil {
		return err
	}

	if err := os.Setenv(handoverVariable, strconv.Itoa(inherited)); err != nil {
		return err
	}

	return os.Setenv(rejoinVariable, "1")
}

// pipeWith returns the reading end of a pipe that holds the content. Unlike those of [os.Pipe], it stays open across exec.
func pipeWith(content []byte) (descriptor int, err error) {
	var ends [2]int
	if err := syscall.Pipe(ends[:]); err != nil {
		return 0, err
	}

	if err := errors.Join(fillPipe(ends[1], content), syscall.Close(ends[1])); err != nil {
		return 0, errors.Join(err, syscall.Close(ends[0]))
	}

	return ends[0], nil
}

// fillPipe never waits for room, because nobody reads before the exec.
func fillPipe(descriptor int, content []byte) error {
	if err := syscall.SetNonblock(descriptor, true); err != nil {
		return err
	}

	written, err := syscall.Write(descriptor, content)
	if err == nil && written < len(content) {
		return fmt.Errorf("they have %d bytes, and a pipe holds only %d: start the consumer again", len(content), written)
	}

	return err
}

// Rejoins reports whether this process has replaced a consumer that left its group.
func Rejoins() bool { return os.Getenv(rejoinVariable) != "" }

// TakeOver returns the settings that were given to [ReplaceProcess], and restores the name of the process. Call it once.
func TakeOver() (_ config.Loaded, inherited bool, _ error) {
	descriptor := os.Getenv(handoverVariable)
	if descriptor == "" {
		return config.Loaded{}, false, nil
	}

	number, err := strconv.ParseUint(descriptor, 10, 31)
	if err != nil {
		return config.Loaded{}, false, fmt.Errorf("%s: %w", handoverVariable, err)
	}

	file := os.NewFile(uintptr(number), handoverVariable)
	defer file.Close()

	from := handover{Settings: config.Default()}
	if err := json.NewDecoder(file).Decode(&from); err != nil { //nolint:musttag // Only handOver writes it.
		return config.Loaded{}, false, fmt.Errorf("read the inherited settings: %w", err)
	}

	setProcessName(from.ProcessName)

	return config.Loaded{Config: from.Settings}, true, nil
}
