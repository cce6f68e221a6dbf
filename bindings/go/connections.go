package idgen

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"idgen.invalid/idgen/internal/clock"
)

// connections has the HTTP client of a generator or a sequence.
type connections struct {
	store   address
	tls     *tls.Config // as the program gave it, or nil
	isOwn   bool        // false if the program gave the client
	current atomic.Pointer[http.Client]
}

func newConnections(store address, s settings) (*connections, error) {
	c := &connections{store: store, tls: s.tls, isOwn: s.client == nil}
	config, err := store.trust(s.tls)
	switch {
	case err != nil:
		return nil, err
	case c.isOwn:
		c.use(ownClient(config))
	case config == nil:
		c.use(*s.client)
	default:
		return nil, fmt.Errorf("%w: WithTLS and ssl-ca= have no effect on your own client; configure its transport", ErrInvalid)
	}
	return c, nil
}

func ownClient(config *tls.Config) http.Client {
	return http.Client{Transport: &http.Transport{
		TLSClientConfig:     config,
		TLSHandshakeTimeout: requestTimeout,
		IdleConnTimeout:     90 * time.Second,
		MaxIdleConnsPerHost: 16,
		// This turns HTTP/2 off. Its connection outlives a request that times out, even if it is dead.
		TLSNextProto: map[string]func(string, *tls.Conn) http.RoundTripper{},
		// An idle connection would keep the clock of a bubble of testing/synctest from advancing.
		DisableKeepAlives: clock.Now().IsInBubble,
	}}
}

func (c *connections) use(client http.Client) {
	// A redirect could send the token to another host.
	client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	if old := c.current.Swap(&client); old != nil {
		old.CloseIdleConnections()
	}
}

func (c *connections) client() *http.Client { return c.current.Load() }

// reread reads the file of ssl-ca= again, because an operator may have changed it. It reports whether
// other authorities are trusted than by the client that has failed. After an error, the old ones stay.
func (c *connections) reread(failed *http.Client) bool {
	if c.store.authorityFile == "" {
		return false
	}
	config, err := c.store.trust(c.tls)
	if err != nil || config.RootCAs.Equal(failed.Transport.(*http.Transport).TLSClientConfig.RootCAs) {
		return false
	}
	c.use(ownClient(config))
	return true
}

func (c *connections) close() {
	if c.isOwn {
		c.client().CloseIdleConnections()
	}
}
