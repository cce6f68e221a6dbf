// Tests the program in bindings/c/README.md, which scripts/test writes beside this file.
package main

import (
	"encoding/json"
	"os"
	"runtime/pprof"
	"strings"
	"sync"
	"testing"
)

func TestGoroutinesRepeatNothing(t *testing.T) {
	ids, err := Open("snowflake")
	if err != nil {
		t.Fatal(err)
	}
	defer ids.Close()
	var seen sync.Map
	var group sync.WaitGroup
	for worker := 0; worker < 16; worker++ {
		group.Add(1)
		go func() {
			defer group.Done()
			for count := 0; count < 10000; count++ {
				id, err := ids.Generate()
				if _, repeated := seen.LoadOrStore(id, true); repeated || err != nil {
					t.Errorf("id %d: repeated %v, error %v", id, repeated, err)
					return
				}
			}
		}()
	}
	group.Wait()
}

func TestErrorsHaveTheirMessages(t *testing.T) {
	if _, err := Open("snowfake"); err == nil || !strings.Contains(err.Error(), "is not a scheme") {
		t.Errorf("an unknown scheme gave %v", err)
	}
	ids, err := Open("snowflake")
	if err != nil {
		t.Fatal(err)
	}
	ids.Close()
	if _, err := ids.Generate(); err == nil || !strings.Contains(err.Error(), "closed") {
		t.Errorf("a closed handle gave %v", err)
	}
}

func TestIdsAreStringsInJSON(t *testing.T) {
	var read ID
	text, _ := json.Marshal(ID(1<<63 - 1))
	if string(text) != `"9223372036854775807"` || json.Unmarshal(text, &read) != nil || read != 1<<63-1 {
		t.Errorf("wrote %s, read %d", text, read)
	}
}

func TestWaitingGoroutinesHoldNoThreads(t *testing.T) {
	file := t.TempDir() + "/slow.toml"
	layout := "[scheme]\nlayout = 'unused=13:tick=40:node=10:sequence=1'\nepoch = '2020-01-01'\ntick = '10ms'"
	if err := os.WriteFile(file, []byte(layout), 0o600); err != nil {
		t.Fatal(err)
	}
	ids, err := Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer ids.Close()
	before := pprof.Lookup("threadcreate").Count()
	var group sync.WaitGroup
	for worker := 0; worker < 500; worker++ {
		group.Add(1)
		go func() { defer group.Done(); _, _ = ids.Generate() }()
	}
	group.Wait()
	if added := pprof.Lookup("threadcreate").Count() - before; added > 100 {
		t.Errorf("%d new threads", added)
	}
}
