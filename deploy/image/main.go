// Command image packs built programs into one container image for all their architectures. It writes an OCI archive,
// and needs neither a registry nor a container engine. Use `make image` or `make release`.
//
//	image -version 1.2.0 -licenses licenses.txt -o image.tar PROGRAM…
//
// The same files and flags give the same bytes.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "image:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	flags := flag.NewFlagSet("image", flag.ContinueOnError)
	version := flags.String("version", "", "the image's tag")
	output := flags.String("o", "", "the archive to write")
	licenses := flags.String("licenses", "", "file with the licenses of the program and its libraries")
	// The machine's own bundle may hold a company's authorities, which do not belong in a release.
	authorities := flags.String("authorities", "/usr/share/ca-certificates/mozilla/*.crt", "pattern of the PEM files of the authorities to trust")
	epoch := flags.Int64("time", 0, "the time of the image and its files, in seconds since 1970")
	if err := flags.Parse(args); err != nil {
		return err
	}
	if *version == "" || *output == "" || *licenses == "" || flags.NArg() == 0 {
		return errors.New("give -version, -o, -licenses and at least one program")
	}
	c := contents{version: *version, time: time.Unix(*epoch, 0).UTC()}
	var err error
	if c.licenses, err = os.ReadFile(*licenses); err != nil {
		return err
	}
	if c.authorities, err = bundle(*authorities); err != nil {
		return err
	}
	archive, err := c.archive(flags.Args())
	if err != nil {
		return err
	}
	return os.WriteFile(*output, archive, 0o644) //nolint:gosec // a release is public
}

func bundle(pattern string) (all []byte, _ error) {
	names, err := filepath.Glob(pattern)
	if err != nil || len(names) == 0 {
		return nil, fmt.Errorf("no certificates in %s: install Debian's ca-certificates, or give -authorities", pattern)
	}
	for _, name := range names {
		one, err := os.ReadFile(name)
		if err != nil {
			return nil, err
		}
		all = append(append(all, one...), '\n')
	}
	return all, nil
}
