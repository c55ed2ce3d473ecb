// Command choose prints the go test arguments that select only the slow tests, or only the tests of one nightly part.
// It finds the tests by parsing their source, so scripts don't need a list of test names. Run it from the repository
// root:
//
//	go test $(go run ./internal/testing/tier/choose slow ./realnet ./sim)
//	go test $(go run ./internal/testing/tier/choose disks)
package main

import (
	"fmt"
	"log"
	"os"
	"path"
	"slices"
	"strings"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) < 2 {
		log.Fatal("usage: choose slow|PART [[except] DIRECTORY…]")
	}
	src, err := indexTests(os.DirFS("."))
	if err != nil {
		log.Fatalf("read the tests: %v", err)
	}
	args, err := arguments(src.tests, os.Args[1], os.Args[2:])
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(strings.Join(args, "\n"))
}

// isChosen reports whether the test runs in the given part and is in one of dirs. If dirs starts with "except", the
// test must be in none of them. An empty dirs matches every directory.
func (t test) isChosen(part string, dirs []string) bool {
	except := len(dirs) == 0 || dirs[0] == "except"
	isListed := slices.ContainsFunc(dirs, func(dir string) bool { return path.Clean(dir) == t.dir })
	return isListed != except && (t.part == part || slices.Contains(t.again, part))
}

// arguments returns the go test arguments that run the chosen tests.
func arguments(tests []test, part string, dirs []string) ([]string, error) {
	var names, packages []string
	for _, t := range tests {
		if t.isChosen(part, dirs) {
			names = append(names, t.name)
			packages = append(packages, "./"+t.dir)
		}
	}
	if len(names) == 0 {
		return nil, fmt.Errorf(
			"there is no test of %q to run: want slow, or a part that tier.Nightly or tier.Again names", part,
		)
	}
	tag := "nightly"
	if part == slow {
		tag = slow
	}
	slices.Sort(packages)
	return append([]string{"-tags=" + tag, "-run=^(" + strings.Join(names, "|") + ")$"}, slices.Compact(packages)...),
		nil
}
