package idgen

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/url"
	"strings"
)

// address is the value of IDGEN_STORE, as all packages of idgen read it:
// https://ids-1:7474,ids-2:7474?ssl-ca=FILE&password-file=FILE.
type address struct {
	replicas      []string // each with its URL scheme
	authorityFile string
	tokenFile     string
}

// parseAddress never quotes the text in an error, because a mistyped one may contain a secret.
func parseAddress(text string) (address, error) {
	const form = "list the replicas of idgen serve, as in https://ids-1:7474,ids-2:7474"
	var a address
	hosts, options, _ := strings.Cut(strings.TrimSpace(text), "?")
	if hosts == "" {
		return a, fmt.Errorf("%w: IDGEN_STORE is not set; it must %s", ErrInvalid, form)
	}
	scheme := ""
	isPlain := false
	for _, host := range strings.Split(hosts, ",") {
		host = strings.TrimSpace(host)
		if !strings.Contains(host, "://") {
			host = scheme + "://" + host
		}
		replica, err := url.Parse(host)
		if err != nil || replica.Scheme != "http" && replica.Scheme != "https" || replica.Hostname() == "" {
			return a, invalidAddress("must " + form + "; Go cannot use a store directly")
		}
		if strings.ContainsAny(host, "@#") {
			return a, invalidAddress("cannot contain @ or #; put the token in IDGEN_TOKEN")
		}
		scheme = replica.Scheme
		isPlain = isPlain || scheme == "http"
		a.replicas = append(a.replicas, strings.TrimRight(replica.String(), "/"))
	}
	for _, option := range strings.FieldsFunc(options, func(r rune) bool { return r == '&' }) {
		if err := a.set(option); err != nil {
			return a, err
		}
	}
	if a.authorityFile != "" && isPlain {
		return a, invalidAddress("has ssl-ca=, but http:// is not encrypted; use https://")
	}
	return a, nil
}

func (a *address) set(option string) error {
	name, value, _ := strings.Cut(option, "=")
	file, err := url.PathUnescape(value)
	switch {
	case err == nil && file != "" && name == "ssl-ca":
		a.authorityFile = file
	case err == nil && file != "" && name == "password-file":
		a.tokenFile = file
	default:
		return invalidAddress("accepts only the options ssl-ca=FILE and password-file=FILE; pass a store's options to idgen serve")
	}
	return nil
}

// trust returns a copy of the configuration that trusts the authority of the address, if it has one.
// The configuration may be nil.
func (a *address) trust(config *tls.Config) (*tls.Config, error) {
	config = config.Clone()
	if a.authorityFile == "" {
		return config, nil
	}
	certificates, err := readText(a.authorityFile)
	if err != nil {
		return nil, fmt.Errorf("%w: cannot read the ssl-ca= file: %w", ErrInvalid, err)
	}
	if config == nil {
		config = &tls.Config{}
	}
	config.RootCAs = x509.NewCertPool()
	if !config.RootCAs.AppendCertsFromPEM([]byte(certificates)) {
		return nil, fmt.Errorf("%w: %s contains no PEM certificate", ErrInvalid, a.authorityFile)
	}
	return config, nil
}

func invalidAddress(problem string) error {
	return fmt.Errorf("%w: the store address %s", ErrInvalid, problem)
}
