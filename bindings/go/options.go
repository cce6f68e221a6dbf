package idgen

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"strings"
)

// Option is a setting for [Open], [OpenFixed], [OpenSequence] and their variants.
type Option func(*settings)

// WithStore sets the addresses of the server's replicas, overriding IDGEN_STORE. An example is
// "https://ids-1:7474,ids-2:7474". An address without http:// or https:// inherits it from the one
// before.
func WithStore(addresses string) Option { return func(s *settings) { s.store = addresses } }

// WithToken sets the token, overriding IDGEN_TOKEN and IDGEN_TOKEN_FILE.
func WithToken(token string) Option { return func(s *settings) { s.token = token } }

// WithTLS sets the TLS configuration, for example to trust your own certificate authority. It cannot
// be combined with [WithHTTPClient].
func WithTLS(config *tls.Config) Option { return func(s *settings) { s.tls = config } }

// WithHTTPClient sends the requests through a copy of this client that follows no redirects. The
// default client uses no proxy.
func WithHTTPClient(client *http.Client) Option { return func(s *settings) { s.client = client } }

// WithLogger sets the logger for node ids, outages and restores. The default is [slog.Default].
func WithLogger(logger *slog.Logger) Option { return func(s *settings) { s.logger = logger } }

// WithHolder sets the name under which operators see a generator: 1 to 100 ASCII characters without
// spaces. The default is HOST:PROCESS_ID.
func WithHolder(name string) Option { return func(s *settings) { s.holder = name } }

// WithLayout makes [OpenAs] fail unless the namespace has this layout.
func WithLayout(layout Layout) Option { return func(s *settings) { s.layout = &layout } }

// WithSpread distributes id % n evenly for every n up to 64, so that you can shard by it. Without
// it, ids generated at low rates all have sequence number 0. Ids stay in order, and a busy
// generator keeps its capacity.
//
// Opening fails unless the ids end in a sequence of at least 7 bits.
func WithSpread() Option { return func(s *settings) { s.isSpread = true } }

type settings struct {
	store  string
	token  string
	tls    *tls.Config
	client *http.Client
	logger *slog.Logger
	holder string
	layout *Layout

	isSpread bool
}

func newSettings(options []Option) settings {
	s := settings{store: os.Getenv("IDGEN_STORE"), holder: defaultHolder()}
	for _, option := range options {
		option(&s)
	}
	if s.logger == nil {
		s.logger = slog.Default()
	}
	return s
}

func defaultHolder() string {
	host, err := os.Hostname()
	if err != nil || !isVisibleASCII(host) {
		host = "unknown"
	}
	return fmt.Sprintf("%.80s:%d", host, os.Getpid())
}

func isVisibleASCII(text string) bool {
	return text != "" && !strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' })
}
