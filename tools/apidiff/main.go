// Apidiff compares two source trees of the library. It prints the API changes that would break programs
// written for OLD, and exits with status 1 if there are any:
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

// aliasedTypes matches a change to one of the internal types that package client exports through an alias.
var aliasedTypes = regexp.MustCompile(`^\W*(Protocol|Transport)\b`)

func main() {
	log.SetFlags(0)
	before, after := load(os.Args[1]), load(os.Args[2])
	broken := false
	for path, old := range before {
		current := after[path]
		if current == nil {
			current = types.NewPackage(path, old.Name())
		}
		for _, c := range changes(old, current) {
			if !c.Compatible && (!strings.Contains(path, "/internal/") || aliasedTypes.MatchString(c.Message)) {
				fmt.Printf("%s: %s\n", path, c.Message)
				broken = true
			}
		}
	}
	if broken {
		log.Fatal("these changes break programs")
	}
}

// load returns the packages in a source tree, keyed by import path.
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
