package cli

import "testing"

// Flags go on the command line of a plain server, and into the environment file of the system service.
func TestStartCommandWithFlags(t *testing.T) {
	for want, dir := range map[string]ServerDir{
		"parleyd serve --data d --backups URL": {path: "d"},
		"Unless this is a test, first add  --backups URL  to PARLEYD_FLAGS in /etc/default/parleyd.\n" +
			"sudo systemctl enable --now parleyd": {path: "d", Service: true},
	} {
		preparation, command := dir.StartCommandWith("--backups URL")
		if got := preparation + command; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
