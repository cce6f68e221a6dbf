//go:build checkout

package idgen

import (
	"encoding/json"
	"go/ast"
	"go/doc"
	"go/parser"
	gotoken "go/token"
	"path/filepath"
	"testing"
)

func TestThePackageHasEachListedCall(t *testing.T) {
	type list struct {
		Calls map[string]struct{ Go json.RawMessage }
	}
	exported := exportedNames()
	checked := 0
	for call, entry := range readJSON[list](t, "../calls.json").Calls {
		// A missing call has an object with the reason, instead of an array.
		if entry.Go[0] == '{' {
			continue
		}
		for _, name := range decode[[]string](t, entry.Go) {
			checked++
			if !exported[name] {
				t.Errorf("the package lacks %s, its name for the call %s", name, call)
			}
		}
	}
	equal(t, checked > 0, true)
}

// exportedNames returns the package's types, functions and methods, the last as Type.Method.
func exportedNames() map[string]bool {
	positions := gotoken.NewFileSet()
	var files []*ast.File
	for _, path := range must(filepath.Glob("*.go")) {
		files = append(files, must(parser.ParseFile(positions, path, nil, 0)))
	}
	documented := must(doc.NewFromFiles(positions, files, "idgen.invalid/idgen"))

	names := map[string]bool{}
	for _, function := range documented.Funcs {
		names[function.Name] = true
	}
	for _, declared := range documented.Types {
		names[declared.Name] = true
		for _, constructor := range declared.Funcs {
			names[constructor.Name] = true
		}
		for _, method := range declared.Methods {
			names[declared.Name+"."+method.Name] = true
		}
	}
	return names
}
