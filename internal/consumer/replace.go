package consumer

import (
	"encoding/json"
	"fmt"
	"io"
	"math"
	"os"
	"strconv"
	"syscall"

	"github.com/seckill/reconciler/internal/config"
)

// These variables are no settings. A consumer that has left its group sets them for its replacement.
const (
	rejoinVariable   = "SECKILL_CONSUMER_REJOINS"
	handoverVariable = "SECKILL_CONSUMER_HANDOVER_FD"
)

// handover is what a replacement inherits. It has secrets, so it is passed in an open file, and not in the environment.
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

func handOver(settings config.Config) error {
	file, err := createUnnamedFile()
	if err != nil {
		return err
	}
	defer file.Close()

	if err := json.NewEncoder(file).Encode(handover{Settings: settings, ProcessName: processName()}); err != nil { //nolint:musttag // Only TakeOver reads it.
		return err
	}

	inherited, err := syscall.Dup(int(file.Fd())) // Unlike the original, a duplicate stays open across exec.
	if err != nil {
		return err
	}

	if err := os.Setenv(handoverVariable, strconv.Itoa(inherited)); err != nil {
		return err
	}

	return os.Setenv(rejoinVariable, "1")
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
	if err := json.NewDecoder(io.NewSectionReader(file, 0, math.MaxInt64)).Decode(&from); err != nil { //nolint:musttag // Only handOver writes it.
		return config.Loaded{}, false, fmt.Errorf("read the inherited settings: %w", err)
	}

	setProcessName(from.ProcessName)

	return config.Loaded{Config: from.Settings}, true, nil
}
