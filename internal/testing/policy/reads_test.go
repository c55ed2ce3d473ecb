package policy

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"parley/internal/testing/tier"
)

// limitedElsewhere lists the files that may call a function such as io.ReadAll on an arbitrary reader, with the number
// of such calls and what limits them.
var limitedElsewhere = map[string]struct {
	calls int
	why   string
}{
	"internal/sys/bounded/bounded.go":                       {2, "it is the shared reader"},
	"internal/backup/backuplog/segment.go":                  {1, "it decrypts a segment that is already in memory"},
	"internal/slack/archive/json.go":                        {1, "the Cursor limits each record"},
	"internal/slack/exporter/conversation.go":               {1, "it reads back the exporter's spool, one message at a time"},
	"realnet/web/internal/webapi/hook_payload.go":           {1, "it reads a part of a body that is already in memory"},
	"realnet/web/socket.go":                                 {1, "the WebSocket has a read limit"},
	"sim/plan/file.go":                                      {1, "deterministic packages open no files, so parleysim limits the reader"},
	"sim/mutants/explore.go":                                {1, "it reads this repository's patches"},
	"cmd/parleysim/coverage_blocks.go":                      {2, "it reads this repository's sources"},
	"cmd/parleybench/compare/nats_rooms.go":                 {1, "it reads from a server that the benchmark has started"},
	"cmd/parleybench/compare/page.go":                       {1, "it reads from a server that the benchmark has started"},
	"cmd/parleybench/compare/syncs.go":                      {1, "it reads from the tracer that the benchmark has started"},
	"cmd/parleystorm/internal/storm/backups_and_exports.go": {1, "it reads from an export that is already in memory"},
}

var (
	// wholeFile matches functions that read a file of any size.
	wholeFile = regexp.MustCompile(`^(os|fs|ioutil)\.ReadFile$|^tls\.LoadX509KeyPair$`)
	// wholeStream matches functions and methods whose memory is limited only by their reader.
	wholeStream = regexp.MustCompile(`^(io|ioutil)\.ReadAll$|^(json|jsontext|gob|xml)\.NewDecoder$|^json\.UnmarshalRead$|` +
		`^csv\.NewReader$|\.(ReadFrom|ReadString|ReadBytes)$`)
	// limitedReader matches an expression that contains a limit, or that reads from memory.
	limitedReader = regexp.MustCompile(`\b(bounded\.NewReader|io\.LimitReader|http\.MaxBytesReader|` +
		`(bytes|strings)\.NewReader|bytes\.NewBuffer)\(`)
)

// unboundedReads returns the positions of a file's calls that read without an evident limit.
func unboundedReads(fset *token.FileSet, file *ast.File) (found []string) {
	packageOf := map[string]string{} // by alias
	for _, spec := range file.Imports {
		if path, _ := strconv.Unquote(spec.Path.Value); spec.Name != nil {
			packageOf[spec.Name.Name] = filepath.Base(strings.TrimSuffix(path, "/v2"))
		}
	}
	for node := range ast.Preorder(file) {
		call, ok := node.(*ast.CallExpr)
		if !ok {
			continue
		}
		name := types.ExprString(call.Fun)
		if alias, function, _ := strings.Cut(name, "."); packageOf[alias] != "" {
			name = packageOf[alias] + "." + function
		}
		isUnlimitedStream := wholeStream.MatchString(name) && !limitedReader.MatchString(types.ExprString(call))
		if wholeFile.MatchString(name) || isUnlimitedStream {
			found = append(found, fmt.Sprintf("%s: %s", fset.Position(call.Pos()), name))
		}
	}
	return found
}

// forEachProgramFile parses the Go files that can be part of a program.
func forEachProgramFile(t *testing.T, visit func(path string, fset *token.FileSet, file *ast.File)) {
	t.Helper()
	skipped := []string{"tools", "internal/testing", "cmd/internal/helppage", "cmd/internal/hinttest"}
	err := filepath.WalkDir(".", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case slices.Contains(skipped, path) || entry.Name() == "testdata" || entry.Name() == "node_modules":
			return fs.SkipDir
		case !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") || strings.HasSuffix(path, ".pb.go"):
			return nil
		}
		fset := token.NewFileSet()
		file, err := parser.ParseFile(fset, path, nil, parser.SkipObjectResolution)
		if err == nil {
			visit(path, fset, file)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// Programs read no file or stream into memory without a limit.
func TestReadsAreBounded(t *testing.T) {
	tier.Slow(t)
	calls := map[string]int{}
	forEachProgramFile(t, func(path string, fset *token.FileSet, file *ast.File) {
		found := unboundedReads(fset, file)
		calls[path] = len(found)
		if len(found) > limitedElsewhere[path].calls {
			t.Errorf("%s\nread without a limit: use %s, and list the input in docs/reference/limits.md",
				strings.Join(found, "\n"), sharedReader)
		}
	})
	for path, allowed := range limitedElsewhere {
		if calls[path] < allowed.calls {
			t.Errorf("%s has only %d such reads: update limitedElsewhere (%s)", path, calls[path], allowed.why)
		}
	}
}

// The check finds each planted read that has no limit, and accepts those that have one.
func TestUnboundedReadsAreFound(t *testing.T) {
	for call, want := range map[string]int{
		`os.ReadFile(name)`:                                 1,
		`goio.ReadAll(os.Stdin)`:                            1,
		`json.NewDecoder(response.Body).Decode(&v)`:         1,
		`bufio.NewReader(conn).ReadString('\n')`:            1,
		`buffer.ReadFrom(conn)`:                             1,
		`tls.LoadX509KeyPair(cert, key)`:                    1,
		`bounded.ReadFile(name, bounded.Config)`:            0,
		`json.NewDecoder(bounded.NewReader(body, 1))`:       0,
		`goio.ReadAll(http.MaxBytesReader(w, r.Body, 100))`: 0,
	} {
		fset := token.NewFileSet()
		file, err := parser.ParseFile(fset, "planted.go", `package p; import goio "io"; func f() { `+call+` }`, 0)
		if err != nil {
			t.Fatal(err)
		}
		if found := unboundedReads(fset, file); len(found) != want {
			t.Errorf("%s: found %q, want %d", call, found, want)
		}
	}
}

// Programs load time zones only through package tzdb, because other sources may have outdated rules.
func TestTimeZonesComeFromTZDB(t *testing.T) {
	tier.Slow(t)
	forEachProgramFile(t, func(_ string, fset *token.FileSet, file *ast.File) {
		for node := range ast.Preorder(file) {
			use, ok := node.(*ast.SelectorExpr)
			if ok && use.Sel.Name == "LoadLocation" {
				t.Errorf("%s: use tzdb.Load", fset.Position(use.Pos()))
			}
		}
	})
}
