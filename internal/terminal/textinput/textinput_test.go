package textinput

import (
	"io"
	"strings"
	"testing"
	"time"

	"parley/internal/terminal/exit"
	"parley/internal/terminal/textio"
)

// The first line is read when it is there, and not when more comes.
func TestTextReaderDoesNotWait(t *testing.T) {
	in, out := io.Pipe()
	r := NewReader(in)
	for _, text := range []string{"", "a", "ｂ"} {
		got := make(chan string, 1)
		go func() {
			line, _ := r.Line()
			got <- line
		}()
		if _, err := io.WriteString(out, text+"\n"); err != nil {
			t.Fatal(err)
		}
		select {
		case line := <-got:
			if line != text {
				t.Errorf("got %q, want %q", line, text)
			}
		case <-time.After(10 * time.Second):
			t.Fatalf("%q is not given before the next line", text)
		}
	}
}

// What is no text is refused, and the error says where and what to do.
func TestTextRefused(t *testing.T) {
	for in, want := range map[string]string{
		"r\xe9sum\xe9":      "it is not UTF-8: byte 0xe9 (character 2)",
		"ü\nab\xff":         "it is not UTF-8: byte 0xff (line 2, character 3)",
		"h\x00i\x00":        "it has a NUL byte (character 2)",
		"\xed\xa0\x80":      "it is not UTF-8: byte 0xed (character 1)",
		"a replaced \uFFFD": "",
	} {
		got := ""
		if p := Check("it", in); p != nil {
			got = p.Text
			if p.Hint == "" || p.Exit != exit.Data || p.Code != "E_BAD_TEXT" {
				t.Errorf("%q: %+v", in, p)
			}
		}
		if got != want {
			t.Errorf("%q: %q, want %q", in, got, want)
		}
	}
	long := strings.Repeat("0123456789", 100_000)
	if got, _ := NewReader(strings.NewReader(long)).All(); CheckBody(got) == nil || len(got) > 2*textio.MaxBytes {
		t.Errorf("%d characters of a million are kept, and are no error", len(got))
	}
	in := NewReader(strings.NewReader(long + "\nnext"))
	if got, _ := in.Line(); CheckBody(got) == nil || len(got) > 2*textio.MaxBytes {
		t.Errorf("%d characters of a long line are kept, and are no error", len(got))
	}
	if got, err := in.Line(); got != "next" || err != nil {
		t.Errorf("behind a long line: %q, %v", got, err)
	}
}

// endless repeats one byte.
type endless byte

func (e endless) Read(p []byte) (int, error) {
	for i := range p {
		p[i] = byte(e)
	}
	return len(p), nil
}

// No read waits for the end of an endless line, or of an endless run of empty lines.
func TestEndlessInputIsRefused(t *testing.T) {
	in := NewReader(endless('x'))
	if line, err := in.Line(); err != nil || CheckBody(line) == nil {
		t.Errorf("the start of an endless line has %d bytes and the error %v", len(line), err)
	}
	if _, err := in.Line(); err == nil || !strings.Contains(err.Error(), "limit of 16 MiB") {
		t.Errorf("the rest of an endless line: %v", err)
	}
	_, noPassword := NewReader(endless('\n')).Password()
	_, noToken := NewReader(endless('\n')).Token(io.Discard, "")
	for _, err := range []error{noPassword, noToken} {
		if err == nil || !strings.Contains(err.Error(), "lines are empty") {
			t.Errorf("endless empty lines: %v", err)
		}
	}
}
