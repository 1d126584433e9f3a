package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	_ "crypto/sha256" // for the digests
	"debug/elf"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"
	oci "github.com/opencontainers/image-spec/specs-go/v1"
)

const (
	programPath = "/usr/bin/reconciler"
	// user is a number, so that Kubernetes can tell that it is not root. Distroless images have the same one.
	user = "65532"
)

// contents is what the images of all architectures share.
type contents struct {
	version               string
	time                  time.Time
	licenses, authorities []byte
}

// file is an entry of a tar archive. The name of a directory ends in a slash.
type file struct {
	mode int64
	data []byte
}

// layout is the files of an OCI archive by their names.
type layout map[string]file

// archive makes the OCI archive of an image that has one variant for each program.
func (c contents) archive(programs []string) ([]byte, error) {
	l, variants := layout{}, newIndex()
	for _, name := range programs {
		variant, err := c.addVariant(l, name)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		if slices.ContainsFunc(variants.Manifests, func(d oci.Descriptor) bool { return d.Platform.Architecture == variant.Platform.Architecture }) {
			return nil, fmt.Errorf("%s is the second program for %s", name, variant.Platform.Architecture)
		}
		variants.Manifests = append(variants.Manifests, variant)
	}
	image := l.add(oci.MediaTypeImageIndex, encode(variants))
	image.Annotations = map[string]string{oci.AnnotationRefName: c.version}
	l[oci.ImageIndexFile] = file{0o644, encode(newIndex(image))}
	l[oci.ImageLayoutFile] = file{0o644, encode(oci.ImageLayout{Version: oci.ImageLayoutVersion})}
	return c.tar(l)
}

func newIndex(of ...oci.Descriptor) oci.Index {
	return oci.Index{SchemaVersion: 2, MediaType: oci.MediaTypeImageIndex, Manifests: of}
}

func (c contents) addVariant(l layout, programFile string) (oci.Descriptor, error) {
	program, err := os.ReadFile(programFile)
	if err != nil {
		return oci.Descriptor{}, err
	}
	platform, err := platformOf(program)
	if err != nil {
		return oci.Descriptor{}, err
	}
	root, err := c.tar(map[string]file{
		programPath[1:]:                         {0o755, program},
		"etc/ssl/certs/ca-certificates.crt":     {0o644, c.authorities},
		"etc/passwd":                            {0o644, []byte("reconciler:x:" + user + ":" + user + "::/nonexistent:/sbin/nologin\n")},
		"etc/group":                             {0o644, []byte("reconciler:x:" + user + ":\n")},
		"usr/share/doc/reconciler/licenses.txt": {0o644, c.licenses},
		"tmp/":                                  {0o1777, nil},
	})
	if err != nil {
		return oci.Descriptor{}, err
	}
	var packed bytes.Buffer
	packer := gzip.NewWriter(&packed)
	if _, err := packer.Write(root); errors.Join(err, packer.Close()) != nil {
		return oci.Descriptor{}, errors.New("the layer cannot be compressed")
	}
	config := oci.Image{
		Created: &c.time, Platform: platform, RootFS: oci.RootFS{Type: "layers", DiffIDs: []digest.Digest{digest.FromBytes(root)}},
		Config: oci.ImageConfig{
			User: user + ":" + user, Entrypoint: []string{programPath}, Cmd: []string{"run"}, Env: []string{"PATH=/usr/bin"},
			Labels: map[string]string{oci.AnnotationTitle: "reconciler", oci.AnnotationVersion: c.version, oci.AnnotationLicenses: "Apache-2.0"},
		},
	}
	variant := l.add(oci.MediaTypeImageManifest, encode(oci.Manifest{
		SchemaVersion: 2, MediaType: oci.MediaTypeImageManifest,
		Config: l.add(oci.MediaTypeImageConfig, encode(config)), Layers: []oci.Descriptor{l.add(oci.MediaTypeImageLayerGzip, packed.Bytes())},
	}))
	variant.Platform = &platform
	return variant, nil
}

// platformOf refuses a program that could not start in the image.
func platformOf(program []byte) (oci.Platform, error) {
	parsed, err := elf.NewFile(bytes.NewReader(program))
	if err != nil {
		return oci.Platform{}, fmt.Errorf("not a program for Linux: %w", err)
	}
	if slices.ContainsFunc(parsed.Progs, func(p *elf.Prog) bool { return p.Type == elf.PT_INTERP }) {
		return oci.Platform{}, errors.New("it needs a C library, and the image has none: build it with CGO_ENABLED=0")
	}
	architecture, known := map[elf.Machine]string{elf.EM_X86_64: "amd64", elf.EM_AARCH64: "arm64"}[parsed.Machine]
	if !known {
		return oci.Platform{}, fmt.Errorf("it is for %s, and not for amd64 or arm64", parsed.Machine)
	}
	return oci.Platform{OS: "linux", Architecture: architecture}, nil
}

// add stores a blob under its digest.
func (l layout) add(mediaType string, blob []byte) oci.Descriptor {
	sum := digest.FromBytes(blob)
	l[path.Join(oci.ImageBlobsDir, sum.Algorithm().String(), sum.Encoded())] = file{0o644, blob}
	return oci.Descriptor{MediaType: mediaType, Digest: sum, Size: int64(len(blob))}
}

func encode(value any) []byte {
	text, err := json.Marshal(value)
	if err != nil {
		panic(err) // the types of the image specification are made for JSON
	}
	return text
}

// tar writes the files and the directories above them, in the order of their names and owned by root.
func (c contents) tar(files map[string]file) ([]byte, error) {
	all := maps.Clone(files)
	for name := range files {
		for dir := path.Dir(strings.TrimSuffix(name, "/")); dir != "."; dir = path.Dir(dir) {
			all[dir+"/"] = file{mode: 0o755}
		}
	}
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		f := all[name]
		if err := w.WriteHeader(&tar.Header{Name: name, Mode: f.mode, Size: int64(len(f.data)), ModTime: c.time}); err != nil {
			return nil, err
		}
		if _, err := w.Write(f.data); err != nil {
			return nil, err
		}
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	return archive.Bytes(), nil
}
