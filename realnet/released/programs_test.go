package released

import (
	"os/exec"
	"path/filepath"
	"testing"

	"parley/realnet/realnettest"
)

// Programs that were written against the packages of 0423539 compile and do today what they did then.
func TestReleasedPrograms(t *testing.T) {
	t.Parallel()
	promised(t, programsWork)
	dir := t.TempDir()
	out, err := exec.Command("go", "build", "-ldflags=-s -w", "-o", dir+string(filepath.Separator), "./testdata/0423539/programs/...").CombinedOutput()
	if err != nil {
		t.Fatalf("they do not compile any more: %v\n%s", err, out)
	}
	program := func(name string, args ...string) *exec.Cmd { return exec.Command(filepath.Join(dir, name), args...) }

	address := realnettest.FreeAddresses(t, 1)[0]
	server := program("server", t.TempDir()+"/n1", address)
	in, err := server.StdinPipe()
	if err == nil {
		err = server.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	data := unpack(t)
	for _, c := range []struct {
		cmd  *exec.Cmd
		want string
	}{
		{program("client", t.TempDir(), address), "1 message 1\n2 message 2\n3 message 3\n3 in the history\n"},
		{program("history", filepath.Join(data, "history.jsonl")), "Pass 0\nIllegal 10\n"},
		{program("world"), "nothing was found\n"},
		{program("machine"), "chat.Signup \"\"\nchat.Send \"\"\nchat.Send \"E_NO_SUCH_USER\"\n1 account\n"},
		{program("backup", filepath.Join(data, "backup.parley"), t.TempDir()+"/n1"), "account 5\nmessage 49\nreleased 1 again 2\n"},
	} {
		if r := finish(t, c.cmd); r.code != 0 || r.out != c.want {
			t.Errorf("%s: exit code %d\n%s%swant\n%s", filepath.Base(c.cmd.Path), r.code, r.out, r.errors, c.want)
		}
	}
	in.Close()
	if err := server.Wait(); err != nil {
		t.Errorf("server: %v", err)
	}
}
