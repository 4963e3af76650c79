// Command surface prints what programs can use of the packages that are its arguments, one fact in each line.
package main

import (
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"log"
	"os"
	"regexp"
)

// A caller does not depend on the names of parameters and results.
var parameterName = regexp.MustCompile(`(\(|, )\w+ `)

func main() {
	packages := importer.ForCompiler(token.NewFileSet(), "source", nil)
	for _, path := range os.Args[1:] {
		pkg, err := packages.Import(path)
		if err != nil {
			log.Fatal(err)
		}
		for _, name := range pkg.Scope().Names() {
			describe(pkg.Name(), pkg.Scope().Lookup(name))
		}
	}
}

func describe(owner string, object types.Object) {
	if !object.Exported() {
		return
	}
	path := owner + "." + object.Name()
	switch object := object.(type) {
	case *types.TypeName:
		describeType(path, object.Type())
	case *types.Const:
		fmt.Printf("%s: %s = %s\n", path, text(object.Type()), object.Val())
	default:
		fmt.Printf("%s: %s\n", path, text(object.Type()))
	}
}

// An interface is one fact, because a new method breaks the types that implement it.
func describeType(path string, named types.Type) {
	if fields, ok := named.Underlying().(*types.Struct); ok {
		fmt.Printf("%s: struct\n", path)
		for i := range fields.NumFields() {
			describe(path, fields.Field(i))
		}
	} else {
		fmt.Printf("%s: %s\n", path, text(named.Underlying()))
	}
	methods := types.NewMethodSet(types.NewPointer(named))
	for i := range methods.Len() {
		describe(path, methods.At(i).Obj())
	}
}

func text(t types.Type) string {
	return parameterName.ReplaceAllString(types.TypeString(t, (*types.Package).Name), "$1")
}
