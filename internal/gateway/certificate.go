package gateway

import (
	"crypto/x509"
	"time"
)

// certificateNotice is how long before its expiry a certificate is warned about.
const certificateNotice = 7 * 24 * time.Hour

// certificateExpiry is that of the certificate that a new connection would get. It is zero without TLS.
func (s *Service) certificateExpiry() time.Time {
	if s.encryption == nil {
		return time.Time{}
	}

	// Neither call can fail: the last pair that could be loaded is served, and loading has parsed it.
	pair, _ := s.encryption.GetCertificate(nil)
	leaf, _ := x509.ParseCertificate(pair.Certificate[0])

	return leaf.NotAfter
}

// announceCertificate exports the expiry, and warns if it is near.
func (s *Service) announceCertificate() {
	expiry := s.certificateExpiry()
	if expiry.IsZero() {
		return
	}

	s.metrics.gauge("certificate_expiry_timestamp_seconds", "When the API's certificate expires.", func() int {
		return int(s.certificateExpiry().Unix())
	})

	if time.Until(expiry) < certificateNotice {
		s.log.Warn("the certificate has expired or expires within a week, and no backend can connect after that: renew gateway.tls_cert_file", "expires_at", expiry)
	}
}
