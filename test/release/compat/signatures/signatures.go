// Checks the types of the module in each given folder, and writes what a program can rely on to the
// file "signatures" there, one fact to a line. A compatible change only adds lines.
package main

import (
	"fmt"
	"go/ast"
	"go/build"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"log"
	"os"
	"path/filepath"
	"strings"
)

const modulePath = "troupe.example/troupe"

var standardLibrary = importer.Default()

// module is a types.Importer that lists each of its packages when it first reads it.
type module struct {
	folder   string
	packages map[string]*types.Package
	lines    []string
}

func (m *module) Import(path string) (*types.Package, error) {
	if !strings.HasPrefix(path, modulePath) {
		return standardLibrary.Import(path)
	}
	if known := m.packages[path]; known != nil {
		return known, nil
	}
	folder := filepath.Join(m.folder, strings.TrimPrefix(path, modulePath))
	sources, err := build.ImportDir(folder, 0)
	if err != nil {
		return nil, err
	}
	positions, files := token.NewFileSet(), []*ast.File{}
	for _, name := range sources.GoFiles {
		file, err := parser.ParseFile(positions, filepath.Join(folder, name), nil, 0)
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	checked, err := (&types.Config{Importer: m, IgnoreFuncBodies: true}).Check(path, positions, files, nil)
	if err != nil {
		return nil, err
	}
	m.packages[path] = checked
	for _, name := range checked.Scope().Names() {
		if object := checked.Scope().Lookup(name); object.Exported() {
			m.addObject(checked.Name()+"."+name, object)
		}
	}
	return checked, nil
}

func (m *module) add(words ...any) { m.lines = append(m.lines, fmt.Sprintln(words...)) }

func (m *module) addObject(name string, object types.Object) {
	if _, isType := object.(*types.TypeName); !isType {
		m.add(name, fmt.Sprintf("%T", object), text(object.Type()))
		return
	}
	if types.Comparable(object.Type()) {
		m.add(name, "is comparable")
	}
	if _, isStruct := object.Type().Underlying().(*types.Struct); isStruct {
		m.add(name, "is a struct")
		m.addFields(name, object.Type())
	} else {
		m.add(name, "is", text(object.Type().Underlying()))
	}
	for prefix, receiver := range map[string]types.Type{"": object.Type(), "*": types.NewPointer(object.Type())} {
		methods := types.NewMethodSet(receiver)
		for i := 0; i < methods.Len(); i++ {
			if method := methods.At(i).Obj(); method.Exported() {
				m.add(prefix+name, "has the method", method.Name(), text(method.Type()))
			}
		}
	}
}

// addFields omits promoted fields, because a composite literal cannot name them.
func (m *module) addFields(name string, owner types.Type) {
	fields := owner.Underlying().(*types.Struct)
	for i := 0; i < fields.NumFields(); i++ {
		if field := fields.Field(i); field.Exported() {
			m.add(name, "has the field", field.Name(), text(field.Type()))
		}
	}
}

// text omits the names of a function's parameters and results.
func text(kind types.Type) string {
	function, isFunction := kind.(*types.Signature)
	if !isFunction {
		return types.TypeString(kind, (*types.Package).Name)
	}
	list := func(tuple *types.Tuple) (texts []string) {
		for i := 0; i < tuple.Len(); i++ {
			texts = append(texts, text(tuple.At(i).Type()))
		}
		return texts
	}
	return fmt.Sprintf("func%q %q variadic=%t", list(function.Params()), list(function.Results()),
		function.Variadic())
}

func main() {
	for _, folder := range os.Args[1:] {
		m := &module{folder: folder, packages: map[string]*types.Package{}}
		paths := []string{modulePath}
		sources, _ := filepath.Glob(filepath.Join(folder, "*", "*.go"))
		for _, source := range sources {
			paths = append(paths, modulePath+"/"+filepath.Base(filepath.Dir(source)))
		}
		for _, path := range paths {
			if _, err := m.Import(path); err != nil {
				log.Fatalf("%s: %v", folder, err)
			}
		}
		content := []byte(strings.Join(m.lines, ""))
		if err := os.WriteFile(filepath.Join(folder, "signatures"), content, 0o644); err != nil {
			log.Fatal(err)
		}
	}
}
