package e2e

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"

	"parley/internal/terminal/exit"
	"parley/internal/testing/tier"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
)

// An invite that mail has wrapped and quoted works at the prompt, through a pipe and as an argument, also
// with --record.
func TestJoinWithAWrappedInvite(t *testing.T) {
	tier.Slow(t)
	r := newRemote(t, 1, false)
	in := r.invitation()
	realnettest.Until(t, "an invite", func() bool {
		in.Code, _ = operator.CreateInvite(t.Context(), r.nodes[0].home, 3, time.Hour, false)
		return in.Code != nil
	})
	text := in.String()
	beforeCode := len(text) - 23 // the first line looks like a whole invite
	mail := "> <" + text[:20] + "\n> " + text[20:beforeCode] + "\n> " + text[beforeCode:] + ">.\n>\n> Ada"

	ada := sit(t, filepath.Join(r.dir, "ada"), nil, "join")
	for _, step := range [][2]string{
		{"Invite: ", mail}, {"Name: ", "ada\r"}, {"Password: ", "café\r"}, {"Password: ", "café\r"},
	} {
		ada.see(step[0])
		ada.press(step[1])
	}
	r.ends(ada, exit.OK)
	r.says(0, "Signup successful!", "bob", mail+"\nword\n", "join", "--name", "bob", "--password-stdin")
	history := filepath.Join(r.dir, "history")
	r.says(0, "Signup successful!", "cy", "word\n", "join", mail, "--name", "cy", "--password-stdin", "--record",
		history, "--server", realnettest.FreeAddresses(t, 1)[0])
	if recorded, err := os.ReadFile(history); !bytes.Contains(recorded, []byte("signup")) {
		t.Errorf("the history is %q, %v", recorded, err)
	}

	r.says(0, "", "bob", "", "send", "ada", "plan C or C++ in Łódź")
	r.says(0, "plan C or C++ in Łódź", "ada", "", "search", "c++", "lodz")
	r.says(0, "", "ada", "cafe\u0301\nnew\n", "passwd", "--password-stdin")
}
