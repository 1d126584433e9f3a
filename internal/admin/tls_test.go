package admin

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"math/big"
	"os"
	"path/filepath"
	"testing"

	"github.com/seckill/reconciler/internal/config"
)

func TestARenewedCertificateNeedsNoRestart(t *testing.T) {
	t.Parallel()
	c := config.Admin{TLSCertFile: filepath.Join(t.TempDir(), "cert.pem"), TLSKeyFile: filepath.Join(t.TempDir(), "key.pem")}
	issue := func(serial int64, keyFile string) {
		t.Helper()
		public, private, keyErr := ed25519.GenerateKey(rand.Reader)
		template := &x509.Certificate{SerialNumber: big.NewInt(serial)}
		cert, certErr := x509.CreateCertificate(rand.Reader, template, template, public, private)
		key, err := x509.MarshalPKCS8PrivateKey(private)
		if err := errors.Join(keyErr, certErr, err,
			os.WriteFile(c.TLSCertFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), 0o600),
			os.WriteFile(keyFile, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), 0o600),
		); err != nil {
			t.Fatal(err)
		}
	}
	issue(1, c.TLSKeyFile)
	server, err := ServerTLS("admin", c.TLSCertFile, c.TLSKeyFile)
	if err != nil {
		t.Fatal(err)
	}
	for when, keyFile := range []string{c.TLSKeyFile, c.TLSKeyFile + ".not-yet-renamed"} {
		issue(int64(2+when), keyFile)
		if served, err := server.GetCertificate(nil); err != nil || served.Leaf.SerialNumber.Int64() != 2 {
			t.Errorf("with the key in %s, the last whole pair is not served: %v", keyFile, err)
		}
	}
}
