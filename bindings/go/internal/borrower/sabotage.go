package main

import (
	"bytes"
	"encoding/json"
	"io"
	"math/bits"
	"net/http"
	"strconv"
)

// endlessWindows makes a borrower ignore `until`, which proves that a test finds repeated ids. It
// rewrites the lender's answers, so that the package itself needs no switch that breaks it.
type endlessWindows struct {
	last []map[string]any
}

func (e *endlessWindows) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := http.DefaultTransport.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return nil, err
	}
	response.Body = io.NopCloser(bytes.NewReader(e.rewrite(body)))
	response.ContentLength = -1
	return response, nil
}

// rewrite lets the last window end with the layout. It leaves other bodies as they are.
func (e *endlessWindows) rewrite(body []byte) []byte {
	var whole map[string]any
	var grant struct {
		Layout struct {
			TickMask string `json:"tick_mask"`
		}
		Windows []map[string]any
	}
	if json.Unmarshal(body, &whole) != nil || json.Unmarshal(body, &grant) != nil {
		return body
	}
	mask, err := strconv.ParseUint(grant.Layout.TickMask, 16, 64)
	if err != nil {
		return body
	}
	if count := len(grant.Windows); count > 0 {
		grant.Windows[count-1]["until"] = strconv.FormatUint(1<<bits.OnesCount64(mask)-1, 10)
		e.last = grant.Windows
	}
	if e.last != nil {
		whole["windows"] = e.last
	}
	rewritten, err := json.Marshal(whole)
	if err != nil {
		return body
	}
	return rewritten
}
