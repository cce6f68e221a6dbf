package idgen

import (
	"context"
	"crypto/tls"
	"encoding/pem"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"
)

func asks(servers *replicas) bool {
	return servers.round(background, http.MethodGet, "/", nil, func([]byte) error { return nil }) == nil
}

func authorityOf(server *httptest.Server) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
}

// halfSilent offers HTTP/2, and answers nothing on its first connection.
func halfSilent(t *testing.T) *httptest.Server {
	type isFirst struct{}
	var connections atomic.Int64
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.Context().Value(isFirst{}) == true {
			<-r.Context().Done()
		}
	}))
	server.Config.ConnContext = func(ctx context.Context, _ net.Conn) context.Context {
		return context.WithValue(ctx, isFirst{}, connections.Add(1) == 1)
	}
	server.EnableHTTP2 = true
	server.StartTLS()
	t.Cleanup(server.Close)
	return server
}

func TestASilentConnectionIsLeft(t *testing.T) {
	for name, hasOwnClient := range map[string]bool{"the default client": false, "the program's client": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := halfSilent(t)
			options := []Option{WithStore(server.URL), WithToken("secret")}
			if hasOwnClient {
				options = append(options, WithHTTPClient(server.Client()))
			}
			servers := must(newReplicas(newSettings(options)))
			if !hasOwnClient {
				trustLate(servers.client().Transport.(*http.Transport), server)
			}
			equal(t, asks(servers), false)
			eventually(t, func() bool {
				time.Sleep(firstPause) // as a borrower does
				return asks(servers)
			})
		})
	}
}

// trustLate adds the server's authority after the transport has chosen its protocols. net/http chooses
// HTTP/2 by itself only for a transport with the system's authorities.
func trustLate(transport *http.Transport, server *httptest.Server) {
	transport.CloseIdleConnections() // chooses the protocols
	if transport.TLSClientConfig == nil {
		transport.TLSClientConfig = &tls.Config{}
	}
	transport.TLSClientConfig.RootCAs = server.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs
}

func TestFilesAreReadAsPeopleSaveThem(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer secret" {
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	defer server.Close()
	for _, saved := range []func(text []byte) []byte{
		func(text []byte) []byte { return append([]byte(byteOrderMark), text...) },
		func(text []byte) []byte {
			wide := []byte{0xFF, 0xFE}
			for _, letter := range text {
				wide = append(wide, letter, 0)
			}
			return wide
		},
	} {
		token := writeFile(t, filepath.Join(t.TempDir(), "token"), saved([]byte("secret\r\n")))
		authority := writeFile(t, filepath.Join(t.TempDir(), "ca.pem"), saved(authorityOf(server)))
		store := WithStore(server.URL + "?ssl-ca=" + authority + "&password-file=" + token)
		equal(t, asks(must(newReplicas(newSettings([]Option{store})))), true)
	}
}
