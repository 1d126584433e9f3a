//go:build !linux

package consumer

import (
	"errors"
	"os"
)

// runningProgram is whichever binary has this one's path now.
func runningProgram() (string, error) { return os.Executable() }

func createUnnamedFile() (*os.File, error) {
	file, err := os.CreateTemp("", "reconciler")
	if err != nil {
		return nil, err
	}

	if err := os.Remove(file.Name()); err != nil {
		return nil, errors.Join(err, file.Close())
	}

	return file, nil
}

// The name of the process follows from the path, so it stays.
func processName() string   { return "" }
func setProcessName(string) {}
