package idgen

import (
	"context"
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

func TestASilentConnectionOfHTTP2IsLeft(t *testing.T) {
	t.Run("the default client", func(t *testing.T) {
		t.Parallel()
		// net/http would choose HTTP/2 only for a transport with the system's authorities.
		transport := ownClient(nil).Transport.(*http.Transport)
		transport.CloseIdleConnections() // chooses the protocols
		equal(t, len(transport.TLSNextProto), 0)
	})
	t.Run("the program's client", func(t *testing.T) {
		t.Parallel()
		server := halfSilent(t)
		servers := must(newReplicas(newSettings([]Option{WithStore(server.URL), WithToken("secret"), WithHTTPClient(server.Client())})))
		equal(t, asks(servers), false)
		eventually(t, func() bool {
			time.Sleep(firstPause) // as a borrower does
			return asks(servers)
		})
	})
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
