// Apidiff prints the changes between two trees of the library that break programs written against
// the first, and fails if there are any:
//
//	apidiff OLD NEW
package main

import (
	"fmt"
	"go/types"
	"log"
	"os"
	"regexp"
	"strings"

	"golang.org/x/tools/go/packages"
)

// aliased are the types of internal packages that package client exports as its own.
var aliased = regexp.MustCompile(`^\W*(Protocol|Transport)\b`)

func main() {
	log.SetFlags(0)
	before, after := load(os.Args[1]), load(os.Args[2])
	broken := false
	for path, old := range before {
		now := after[path]
		if now == nil {
			now = types.NewPackage(path, old.Name())
		}
		for _, c := range changes(old, now) {
			if !c.Compatible && (!strings.Contains(path, "/internal/") || aliased.MatchString(c.Message)) {
				fmt.Printf("%s: %s\n", path, c.Message)
				broken = true
			}
		}
	}
	if broken {
		log.Fatal("these changes break programs")
	}
}

// load returns the packages in a tree by their paths.
func load(dir string) map[string]*types.Package {
	found, err := packages.Load(&packages.Config{Mode: packages.NeedName | packages.NeedTypes, Dir: dir}, "./...")
	if err != nil {
		log.Fatal(err)
	}
	if packages.PrintErrors(found) > 0 {
		os.Exit(1)
	}
	all := make(map[string]*types.Package)
	for _, p := range found {
		all[p.PkgPath] = p.Types
	}
	return all
}
