package idgen

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
)

// token is the secret that each request carries. No error quotes it.
type token struct {
	file   string
	secret atomic.Pointer[string]
}

// newToken takes the first of these that is given: the program's secret, the address's file, or the
// environment. The secret may stay empty, because a server can allow anonymous sequences.
func newToken(secret, file string) (*token, error) {
	if secret == "" && file == "" {
		secret = os.Getenv("IDGEN_TOKEN")
		file = os.Getenv("IDGEN_TOKEN_FILE")
		if secret != "" && file != "" {
			return nil, fmt.Errorf("%w: IDGEN_TOKEN and IDGEN_TOKEN_FILE are both set; remove one of them", ErrInvalid)
		}
	}
	t := &token{}
	if secret != "" {
		return t, t.set(secret)
	}
	t.file = file
	t.secret.Store(new(string))
	return t, t.reload()
}

func (t *token) get() string { return *t.secret.Load() }

func (t *token) set(secret string) error {
	// A variable that was filled from a file has the file's byte-order mark.
	secret = strings.TrimSpace(strings.TrimPrefix(secret, byteOrderMark))
	if secret == "" || strings.ContainsFunc(secret, func(r rune) bool { return r < ' ' || r == 0x7f }) {
		return fmt.Errorf("%w: the token is empty, or has a control character", ErrInvalid)
	}
	t.secret.Store(&secret)
	return nil
}

// reload reads the token's file, if it has one. After an error, the old secret stays.
func (t *token) reload() error {
	if t.file == "" {
		return nil
	}
	text, err := readText(t.file)
	if err != nil {
		// Leave out the path, in case the variable has the token itself.
		return fmt.Errorf("%w: cannot read the token file: %w", ErrInvalid, errors.Unwrap(err))
	}
	return t.set(text)
}
