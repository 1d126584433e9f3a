//go:build !linux

package main

// relaxTimers has work only on Linux.
func relaxTimers() {}
