package main

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func write(t *testing.T, data []byte) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(name, data, 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// program writes just the headers of a program.
func program(t *testing.T, machine elf.Machine, segment elf.ProgType) string {
	t.Helper()
	header := elf.Header64{Type: uint16(elf.ET_EXEC), Machine: uint16(machine), Version: 1, Phoff: 64, Ehsize: 64, Phentsize: 56, Phnum: 1}
	copy(header.Ident[:], elf.ELFMAG+"\x02\x01\x01")
	data, err := binary.Append(nil, binary.LittleEndian, struct {
		elf.Header64
		elf.Prog64
	}{header, elf.Prog64{Type: uint32(segment)}})
	if err != nil {
		t.Fatal(err)
	}
	return write(t, data)
}

func pack(t *testing.T, args ...string) ([]byte, error) {
	t.Helper()
	output, text := filepath.Join(t.TempDir(), "image.tar"), write(t, []byte("text"))
	if err := run(append([]string{"-version", "1.2.0", "-o", output, "-licenses", text, "-authorities", text}, args...)); err != nil {
		return nil, err
	}
	return os.ReadFile(output)
}

// TestMatrixImage in the directory above runs the image.
func TestBothArchitecturesGiveTheSameBytesAgain(t *testing.T) {
	programs := []string{program(t, elf.EM_X86_64, elf.PT_LOAD), program(t, elf.EM_AARCH64, elf.PT_LOAD)}
	first, err := pack(t, programs...)
	if err != nil {
		t.Fatal(err)
	}
	if second, err := pack(t, programs...); err != nil || !bytes.Equal(first, second) {
		t.Errorf("the second archive differs: %v", err)
	}
	for _, architecture := range []string{"amd64", "arm64"} {
		if !bytes.Contains(first, []byte(`"platform":{"architecture":"`+architecture+`","os":"linux"}`)) {
			t.Errorf("the index has no %s", architecture)
		}
	}
}

func TestWhatCouldNotRunIsRefused(t *testing.T) {
	static := program(t, elf.EM_X86_64, elf.PT_LOAD)
	for want, args := range map[string][]string{
		"CGO_ENABLED=0":           {program(t, elf.EM_X86_64, elf.PT_INTERP)},
		"not for amd64 or arm64":  {program(t, elf.EM_RISCV, elf.PT_LOAD)},
		"not a program for Linux": {write(t, []byte("#!/bin/sh\necho not a program\n"))},
		"the second program":      {static, static},
		"no certificates":         {"-authorities", filepath.Join(t.TempDir(), "*.crt"), static},
		"at least one program":    {},
	} {
		if _, err := pack(t, args...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}
