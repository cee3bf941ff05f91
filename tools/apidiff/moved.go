package main

import (
	"go/types"
	"regexp"

	"golang.org/x/exp/apidiff"
)

var (
	// changedName matches the first word of a change's message, which names the declaration that changed.
	changedName = regexp.MustCompile(`\w+`)
	typeChange  = regexp.MustCompile(`changed from (.*) to (.*)$`)
)

// changes compares two versions of a package. Unlike apidiff.Changes, it follows a type that moved
// to another package and left an alias behind.
func changes(old, current *types.Package) (all []apidiff.Change) {
	moved := movedTypes(old, current)
	for _, c := range apidiff.Changes(old, current).Changes {
		// apidiff reports a signature that mentions a moved type as changed, although the old and new
		// signatures in its message are identical.
		signatures := typeChange.FindStringSubmatch(c.Message)
		sameSignature := len(moved) > 0 && signatures != nil && signatures[1] == signatures[2]
		if moved[changedName.FindString(c.Message)] == nil && !sameSignature {
			all = append(all, c)
		}
	}
	for name, newPackage := range moved {
		for _, c := range apidiff.Changes(old, newPackage).Changes {
			if changedName.FindString(c.Message) == name {
				all = append(all, c)
			}
		}
	}
	return all
}

// movedTypes returns the new package of each type that became an alias. It also declares the alias
// in that package, so that a renamed type is found under its released name.
func movedTypes(old, current *types.Package) map[string]*types.Package {
	moved := make(map[string]*types.Package)
	for _, name := range old.Scope().Names() {
		before, _ := old.Scope().Lookup(name).(*types.TypeName)
		alias, _ := current.Scope().Lookup(name).(*types.TypeName)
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
