package problem

import (
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"parley/core/session"
	"parley/internal/terminal/exit"
	"parley/realnet/client"
)

// Every code that core can answer has its number and its sentence for people, and no sentence is
// for a code that is gone.
func TestEveryCodeHasASentence(t *testing.T) {
	codes := codesOf(t, "session", "chat", "replica")
	if len(codes) < 20 {
		t.Fatalf("found only %d codes in core: %v", len(codes), codes)
	}
	for code, where := range codes {
		s, ok := sentences[code]
		switch {
		case !ok:
			t.Errorf("%s of core/%s has no sentence", code, where)
		case s.text == "" || s.exit == 0:
			t.Errorf("%s: sentence %q, exit %d", code, s.text, s.exit)
		}
	}
	for code := range sentences {
		if codes[code] == "" {
			t.Errorf("%s has a sentence, but core does not know it", code)
		}
	}
}

// codesOf reads the constants of type Code from the source of core's rooms.
func codesOf(t *testing.T, rooms ...string) map[string]string {
	codes := map[string]string{}
	for _, room := range rooms {
		files, err := filepath.Glob("../../../core/" + room + "/*.go")
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range files {
			if strings.HasSuffix(name, "_test.go") {
				continue
			}
			file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
			if err != nil {
				t.Fatal(err)
			}
			ast.Inspect(file, func(n ast.Node) bool {
				lit, ok := n.(*ast.BasicLit)
				if ok && lit.Kind == token.STRING && strings.HasPrefix(lit.Value, `"E_`) {
					code, _ := strconv.Unquote(lit.Value)
					codes[code] = room
				}
				return true
			})
		}
	}
	return codes
}

// The numbers are those of the manual.
func TestExitCodes(t *testing.T) {
	for code, want := range map[string]int{
		"E_BAD_NAME": 65, "E_BAD_TEXT": 65, "E_EMPTY": 65, "E_TOO_LARGE": 65,
		"E_NO_SUCH_USER": 67, "E_RECREATED": 67,
		"E_RATE": 69, "E_BUSY": 69, "E_NO_SPACE": 69, "E_QUEUE_FULL": 69, "E_UNAVAILABLE": 69, "E_NOT_LEADER": 69,
		"E_NAME_TAKEN": 73, "E_BAD_PASSWORD": 77, "E_NO_SESSION": 77, "E_FENCED": 77,
		"E_LOGGED_IN_ELSEWHERE": 79, "E_OF_A_NEWER_SERVER": 77,
	} {
		if got := Refusal(session.Rejected, code, Details{}).Exit; got != want {
			t.Errorf("%s exits %d, want %d", code, got, want)
		}
	}
}

// The sample of the manual, byte for byte.
func TestReport(t *testing.T) {
	var out strings.Builder
	exit := Report(&out, Refusal(session.Rejected, "E_NO_SUCH_USER", Details{Name: "bob"}))
	if want := "parley: no such user \"bob\"\nhint: run parley list to see all users\n"; out.String() != want || exit != 67 {
		t.Errorf("got %q, exit %d; want %q, exit 67", out.String(), exit, want)
	}
}

// Who is behind is named, if a server said it.
func TestAnOlderServerIsNamed(t *testing.T) {
	for _, cause := range []error{errors.New("n2 runs an older version: upgrade it first"), nil} {
		want := "no reason was given"
		if cause != nil {
			want = cause.Error()
		}
		err := error(&client.NotAppliedError{Code: "E_OLDER_SERVER", Cause: cause})
		for _, p := range []*Error{From(err), From(OfOutcome(client.Outcome{Err: err}, Details{}))} {
			if p.Exit != exit.Protocol || p.Text != "the cluster does not support this yet: "+want {
				t.Errorf("exit %d: %s", p.Exit, p.Text)
			}
		}
	}
}

// A wrong password is named as the cause, also if a slow server has left the first attempt without an answer.
func TestWrongPasswordAfterAnUnansweredAttempt(t *testing.T) {
	if p := From(&client.UnknownError{DSeq: 1, Code: "E_BAD_PASSWORD"}); p.Exit != exit.Unknown || !strings.Contains(p.Text, "the password was rejected") {
		t.Errorf("%+v", p)
	}
}

// Neither an error nor its hint repeats a long input.
func TestErrorsOmitLongInput(t *testing.T) {
	long := strings.Repeat("x", 120_000)
	p := From(BadConfig("try "+long, "no room named %q exists", long))
	if len(p.Text)+len(p.Hint) > 1000 || !strings.HasSuffix(p.Text, "exists") {
		t.Errorf("got %d and %d bytes: %.300s", len(p.Text), len(p.Hint), p.Text)
	}
}
