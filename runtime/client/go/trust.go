package troupe

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"os"
	"strings"
)

func isTLSSwitchedOff() bool {
	value := os.Getenv("TROUPE_TLS")
	return value == "false" || value == "0"
}

// trustFromEnvironment gives config the CAs of TROUPE_TLS_CA, if it has none and a URL needs them.
func trustFromEnvironment(config *tls.Config, urls []string) error {
	file := os.Getenv("TROUPE_TLS_CA")
	if config.RootCAs != nil || file == "" || isTLSSwitchedOff() ||
		!strings.Contains(strings.Join(urls, ","), "https://") {
		return nil
	}
	pem, err := os.ReadFile(file)
	if err != nil {
		return newError(ErrBadRequest, "the file of TROUPE_TLS_CA cannot be read: %w", errors.Unwrap(err))
	}
	config.RootCAs = x509.NewCertPool()
	if !config.RootCAs.AppendCertsFromPEM(pem) {
		return newError(ErrBadRequest, "TROUPE_TLS_CA: %s has no PEM certificate; name the CA's file", file)
	}
	return nil
}
