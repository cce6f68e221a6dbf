// Tests the program in docs/bindings/c.md, which scripts/test writes beside this file.
package main

import (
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
