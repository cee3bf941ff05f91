package main

import (
	"go/types"
	"regexp"

	"golang.org/x/exp/apidiff"
)

var (
	subject    = regexp.MustCompile(`\w+`)
	typeChange = regexp.MustCompile(`changed from (.*) to (.*)$`)
)

// changes compares two versions of a package. Unlike apidiff.Changes, it follows a type that moved
// to another package and left an alias behind.
func changes(old, now *types.Package) (all []apidiff.Change) {
	moved := movedTypes(old, now)
	for _, c := range apidiff.Changes(old, now).Changes {
		// A signature that mentions a moved type is reported as changed, with the same text twice.
		signatures := typeChange.FindStringSubmatch(c.Message)
		sameSignature := len(moved) > 0 && signatures != nil && signatures[1] == signatures[2]
		if moved[subject.FindString(c.Message)] == nil && !sameSignature {
			all = append(all, c)
		}
	}
	for name, home := range moved {
		for _, c := range apidiff.Changes(old, home).Changes {
			if subject.FindString(c.Message) == name {
				all = append(all, c)
			}
		}
	}
	return all
}

// movedTypes returns the new package of each type that became an alias. It also declares the alias
// in that package, so that a renamed type is found under its released name.
func movedTypes(old, now *types.Package) map[string]*types.Package {
	moved := make(map[string]*types.Package)
	for _, name := range old.Scope().Names() {
		before, _ := old.Scope().Lookup(name).(*types.TypeName)
		alias, _ := now.Scope().Lookup(name).(*types.TypeName)
		if before == nil || alias == nil || before.IsAlias() || !alias.IsAlias() {
			continue
		}
		if target, ok := types.Unalias(alias.Type()).(*types.Named); ok {
			moved[name] = target.Obj().Pkg()
			moved[name].Scope().Insert(alias)
		}
	}
	return moved
}
