package config

import "regexp"

// Kubernetes gives every pod variables for each Service of its namespace. Those
// of a Service named reconciler, or reconciler-metrics, look like our settings.
var (
	serviceField = regexp.MustCompile(`_(SERVICE_HOST|SERVICE_PORT(_[A-Z0-9_]+)?|PORT_\d+_(TCP|UDP|SCTP)_(PROTO|PORT|ADDR))$`)
	serviceLink  = regexp.MustCompile(`_PORT(_\d+_(TCP|UDP|SCTP))?$`)
	serviceURL   = regexp.MustCompile(`^(tcp|udp|sctp)://`)
)

// setByKubernetes reports whether a variable describes a Service. A name that ends
// in _PORT may be a guess at a setting, so its value decides.
func setByKubernetes(name, value string) bool {
	return serviceField.MatchString(name) || serviceLink.MatchString(name) && serviceURL.MatchString(value)
}
