package admin

import (
	"crypto/tls"
	"fmt"
	"sync/atomic"
)

// ServerTLS serves the certificate of a section of the settings; nil without one. Its files are read for each
// connection, so that a renewal needs no restart. While they do not fit together, the last good pair serves.
func ServerTLS(section, certFile, keyFile string) (*tls.Config, error) {
	if certFile == "" {
		return nil, nil
	}
	pair, err := tls.LoadX509KeyPair(certFile, keyFile)
	if err != nil {
		return nil, fmt.Errorf("%[1]s.tls_cert_file and %[1]s.tls_key_file: %[2]w", section, err)
	}
	var last atomic.Pointer[tls.Certificate]
	last.Store(&pair)
	return &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		if renewed, err := tls.LoadX509KeyPair(certFile, keyFile); err == nil {
			last.Store(&renewed)
		}
		return last.Load(), nil
	}}, nil
}
