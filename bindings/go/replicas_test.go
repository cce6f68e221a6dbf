package idgen

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

func serve(t *testing.T, handler http.HandlerFunc) string {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}

func writeFile(t *testing.T, path string, content []byte) string {
	t.Helper()
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestAHostInheritsTheSchemeBeforeIt(t *testing.T) {
	got := must(parseAddress("HTTPS://a:1, b:2/ids/,http://c,[::1]:4?password-file=/my%20a@b"))
	equal(t, fmt.Sprint(got.replicas), "[https://a:1 https://b:2/ids http://c http://[::1]:4]")
	equal(t, got.tokenFile, "/my a@b")
}

func TestAWrongAddressIsRefusedWithoutItsSecrets(t *testing.T) {
	for _, text := range []string{
		"", "a:7474", "https://a,", "https://secret@a", "https://a?token=secret", "https://a?secret",
		"postgres://app:secret@db/shop", "https://a:secret", "https://a,http://b?ssl-ca=ca.pem",
	} {
		_, err := parseAddress(text)
		wraps(t, err, ErrInvalid)
		equal(t, strings.Contains(err.Error(), "secret"), false)
	}
}

func TestWrongSettingsAreRefusedAtOnce(t *testing.T) {
	lender := newPuppet(t, Snowflake, time.Hour)
	t.Setenv("IDGEN_STORE", lender.URL)
	for _, wrong := range []struct {
		token, file string
		option      Option
	}{
		{"", "", quiet},
		{"secret", "secret", quiet},
		{"", filepath.Join(t.TempDir(), "secret"), quiet},
		{"secret\nmore", "", quiet},
		{"secret", "", WithHolder("two words")},
		{"secret", "", WithLayout(Layout{})},
	} {
		t.Setenv("IDGEN_TOKEN", wrong.token)
		t.Setenv("IDGEN_TOKEN_FILE", wrong.file)
		_, err := Open(background, "snowflake", wrong.option)
		wraps(t, err, ErrInvalid)
		equal(t, strings.Contains(err.Error(), "secret"), false)
	}
	equal(t, lender.nodes.Load(), 0)
}

func TestARedirectIsNotFollowed(t *testing.T) {
	target := newPuppet(t, Snowflake, time.Hour)
	store := serve(t, func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, target.URL, http.StatusTemporaryRedirect)
	})
	for _, option := range []Option{quiet, WithHTTPClient(&http.Client{})} {
		servers := must(newReplicas(newSettings([]Option{WithStore(store), WithToken("secret"), option})))
		all := servers.round(background, http.MethodPost, "/", struct{}{}, func([]byte) error { return nil })
		equal(t, len(all), 1)
	}
	equal(t, target.nodes.Load(), 0)
}

func TestTheTokenIsInNoErrorOrLog(t *testing.T) {
	var asked atomic.Int64
	store := serve(t, func(w http.ResponseWriter, r *http.Request) {
		status := http.StatusForbidden
		if asked.Add(1) == 1 {
			status = http.StatusServiceUnavailable
		}
		w.WriteHeader(status)
		_, _ = w.Write(refusalBody("other", "refused", "got "+r.Header.Get("Authorization")))
	})
	var text bytes.Buffer
	_, err := Open(background, "snowflake", WithStore(store), WithToken("secret"), WithLogger(slog.New(slog.NewTextHandler(&text, nil))))
	for _, message := range []string{err.Error(), text.String()} {
		equal(t, strings.Contains(message, "got Bearer [token]") && !strings.Contains(message, "secret"), true)
	}
}

func TestAReplacedTokenIsReadFromItsFile(t *testing.T) {
	file := writeFile(t, filepath.Join(t.TempDir(), "token"), []byte("old\n"))
	store := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer new" {
			w.WriteHeader(http.StatusUnauthorized)
		}
	})
	t.Setenv("IDGEN_TOKEN", "")
	t.Setenv("IDGEN_TOKEN_FILE", file)
	servers := must(newReplicas(newSettings([]Option{WithStore(store)})))
	writeFile(t, file, []byte("new\n"))
	equal(t, len(servers.round(background, http.MethodGet, "/", nil, func([]byte) error { return nil })), 0)
}

func TestRetryAfterIsRead(t *testing.T) {
	store := serve(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Retry-After", "3")
		w.WriteHeader(http.StatusServiceUnavailable)
	})
	servers := must(newReplicas(newSettings([]Option{WithStore(store)})))
	equal(t, servers.round(background, http.MethodGet, "/", nil, nil).retryAfter(), 3*time.Second)
}

func TestOnlyTheGivenAuthorityIsTrusted(t *testing.T) {
	server := httptest.NewUnstartedServer(&puppet{layout: Snowflake, again: time.Hour})
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	authority := writeFile(t, filepath.Join(t.TempDir(), "ca.pem"), authorityOf(server))
	for _, trust := range []Option{
		WithStore(server.URL + "?ssl-ca=" + authority),
		WithTLS(server.Client().Transport.(*http.Transport).TLSClientConfig),
		WithHTTPClient(server.Client()),
	} {
		equal(t, must(Open(background, "snowflake", WithStore(server.URL), WithToken("secret"), quiet, trust)).Close(), nil)
	}
	_, err := Open(background, "snowflake", WithStore(server.URL), WithToken("secret"), quiet)
	wraps(t, err, ErrRefused)
	equal(t, strings.Contains(err.Error(), "?ssl-ca=FILE"), true)
}

func TestOpenEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(background)
	mayAnswer := make(chan struct{})
	lender := &puppet{layout: Snowflake, again: time.Hour}
	store := serve(t, func(w http.ResponseWriter, r *http.Request) {
		cancel()
		<-mayAnswer
		lender.ServeHTTP(w, r)
	})
	_, err := Open(ctx, "snowflake", WithStore(store), WithToken("secret"), quiet)
	wraps(t, err, ErrUnavailable, context.Canceled)
	// The node id of the late answer is given back.
	close(mayAnswer)
	eventually(t, func() bool { return lender.released.Load() == "1" })
}
