package stacktest

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"
)

// Server is a program that a test has started, and that ends with the test.
type Server struct {
	tb    testing.TB
	cmd   *exec.Cmd
	ended chan struct{}
	log   string
}

// StartServer starts a program that must be a single process. If the test fails, the end of its output is shown.
func StartServer(tb testing.TB, cmd *exec.Cmd) *Server {
	tb.Helper()
	log, err := os.Create(filepath.Join(tb.TempDir(), "log"))
	if err != nil {
		tb.Fatal(err)
	}
	defer log.Close()
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		tb.Fatal(err)
	}
	s := &Server{tb, cmd, make(chan struct{}), log.Name()}
	go func() {
		defer close(s.ended)
		_ = cmd.Wait() // Await notices an early end
	}()
	tb.Cleanup(func() {
		s.Kill()
		if text, _ := os.ReadFile(log.Name()); tb.Failed() {
			tb.Logf("%s:\n%s", cmd.Path, text[max(0, len(text)-3000):])
		}
	})
	return s
}

func (s *Server) hasLogged(text string) bool {
	log, _ := os.ReadFile(s.log)
	return bytes.Contains(log, []byte(text))
}

// PID is the program's process id.
func (s *Server) PID() int { return s.cmd.Process.Pid }

// Kill ends the program without warning, and waits until it is gone.
func (s *Server) Kill() {
	_ = s.cmd.Process.Kill() // it may have ended already
	<-s.ended
}

// Stop asks the program to end, and waits until it is gone.
func (s *Server) Stop() {
	_ = s.cmd.Process.Signal(os.Interrupt) // it may have ended already
	<-s.ended
}

// Succeeds waits until the program ends by itself, and reports whether its exit status is 0.
func (s *Server) Succeeds() bool {
	<-s.ended
	return s.cmd.ProcessState.Success()
}

// Await waits for a condition. The test fails if the program ends first.
func (s *Server) Await(what string, reached func() bool) {
	s.tb.Helper()
	for deadline := time.After(5 * Patience); !reached(); {
		select {
		case <-s.ended:
			s.tb.Fatalf("%s ended before %s", s.cmd.Path, what)
		case <-deadline:
			s.tb.Fatalf("waited in vain until %s", what)
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// Certificate writes a self-signed certificate for 127.0.0.1 and its key, and returns the names of both files.
func Certificate(tb testing.TB) (certFile, keyFile string) {
	tb.Helper()
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		tb.Fatal(err)
	}
	template := &x509.Certificate{IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour)}
	cert, certErr := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	key, keyErr := x509.MarshalECPrivateKey(private)
	dir := tb.TempDir()
	certFile, keyFile = filepath.Join(dir, "tls.crt"), filepath.Join(dir, "tls.key")
	if err := errors.Join(certErr, keyErr,
		os.WriteFile(certFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), 0o600),
		os.WriteFile(keyFile, pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: key}), 0o600),
	); err != nil {
		tb.Fatal(err)
	}
	return certFile, keyFile
}

// FreeAddr is a loopback address that no other test gets while this process lives.
func FreeAddr(tb testing.TB) string {
	tb.Helper()
	addr, err := Shared(tb).FreeAddr()
	if err != nil {
		tb.Fatal(err)
	}
	return addr
}
