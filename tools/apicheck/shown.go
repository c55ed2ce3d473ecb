package main

import (
	"go/types"
	"regexp"
	"strings"

	"golang.org/x/exp/apidiff"
)

// Only the names that the manual shows are promised. The manual rarely qualifies a field or a method, so a member
// counts if the manual has its name and its type can be reached from a name that counts.

// shownNames is the set of promised names. Its keys are subjects of apidiff's messages, without pointer notation:
// "package m/net", "./net.Client" and "./net.Client.Do".
type shownNames struct {
	module string
	words  map[string]bool
	names  map[string]bool
	seen   map[*types.Named]bool
}

var (
	codePattern = regexp.MustCompile("(?s)```go\n.*?```|```.*?```|`[^`\n]+`")
	// A name, a qualified name or an import path
	wordPattern = regexp.MustCompile(`[\w/]+(\.\w+)*`)
)

func findShown(module *apidiff.Module, manual string) shownNames {
	s := shownNames{module.Path, wordsOfCode(manual), map[string]bool{}, map[*types.Named]bool{}}
	for _, p := range module.Packages {
		dir := strings.TrimPrefix(p.Path(), module.Path+"/")
		s.names["package "+p.Path()] = s.words[dir] || s.words[p.Path()]
		// The manual omits the qualifier for a package that an example imports, or that has its own section.
		hasGuide := s.words[p.Path()] || strings.Contains(manual, "# Package "+p.Name()+"\n")
		for _, name := range p.Scope().Names() {
			object := p.Scope().Lookup(name)
			if object.Exported() && (s.words[p.Name()+"."+name] || (hasGuide && s.words[name])) {
				s.names["package "+p.Path()] = true
				s.names[s.subject(object)] = true
				s.addMembers(object.Type())
			}
		}
	}
	return s
}

// wordsOfCode returns the words in code spans and Go blocks. For a.B.C, those are "a", "a.B", "B.C", ".B" and ".C".
func wordsOfCode(manual string) map[string]bool {
	words := map[string]bool{}
	for _, code := range codePattern.FindAllString(manual, -1) {
		if strings.HasPrefix(code, "```") && !strings.HasPrefix(code, "```go\n") {
			continue
		}
		for _, word := range wordPattern.FindAllString(code, -1) {
			parts := strings.Split(word, ".")
			words[parts[0]] = true
			for i, part := range parts[1:] {
				words[parts[i]+"."+part] = true
				words["."+part] = true
			}
		}
	}
	return words
}

func (s shownNames) subject(object types.Object) string {
	return "." + strings.TrimPrefix(object.Pkg().Path(), s.module) + "." + object.Name()
}

// addMembers adds the fields and methods that the manual names, for the module's types that t leads to.
func (s shownNames) addMembers(t types.Type) {
	switch t := types.Unalias(t).(type) {
	case interface{ Elem() types.Type }:
		s.addMembers(t.Elem())
	case *types.Signature:
		for v := range t.Params().Variables() {
			s.addMembers(v.Type())
		}
		for v := range t.Results().Variables() {
			s.addMembers(v.Type())
		}
	case *types.Named:
		if s.seen[t] {
			return
		}
		s.seen[t] = true
		for argument := range t.TypeArgs().Types() { // as in iter.Seq[Message]
			s.addMembers(argument)
		}
		if definition(t.Obj(), s.module) == nil {
			return
		}
		s.addMembers(t.Underlying())
		for _, member := range membersOf(t) {
			if member.Exported() && (s.words[member.Name()] || s.words["."+member.Name()]) {
				s.names[s.subject(t.Obj())+"."+member.Name()] = true
				s.addMembers(member.Type())
			}
		}
	}
}

func membersOf(t *types.Named) (members []types.Object) {
	for method := range t.Methods() {
		members = append(members, method)
	}
	switch underlying := t.Underlying().(type) {
	case *types.Struct:
		for field := range underlying.Fields() {
			members = append(members, field)
		}
	case *types.Interface:
		for method := range underlying.Methods() {
			members = append(members, method)
		}
	}
	return members
}

// covers reports whether a message of apidiff is about a promised name. A method that is added to a promised interface
// breaks its implementations, although the manual can't show that method.
func (s shownNames) covers(message string) bool {
	subject, change, _ := strings.Cut(message, ": ")
	subject, _, _ = strings.Cut(subject, ", method set of ")
	subject = strings.NewReplacer("(*", "", ")", "").Replace(subject)
	if change == "added" {
		subject = subject[:strings.LastIndex(subject, ".")]
	}
	return s.names[subject]
}
