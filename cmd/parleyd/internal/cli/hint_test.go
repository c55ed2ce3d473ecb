package cli

import "testing"

// Commands get the directory and the service's user, unless they are meant for another server.
func TestHintsAreCompleted(t *testing.T) {
	t.Parallel()
	plain := ServerDir{path: "-a b"}
	service := ServerDir{path: ServiceData, Service: true}
	const another = "parleyd invite server --instead-of n3 on one of them; parleyd recover --data BEST_DIR; parleyd condemn --help; " +
		"parleyd status --server HOST:PORT asks"
	for _, c := range []struct{ got, want string }{
		{plain.Complete("run parleyd members remove n4, then"), "run parleyd members remove n4 --data './-a b', then"},
		{plain.Complete("parleyd backup create FILE --data DIR --damaged"),
			"parleyd backup create FILE --damaged --data './-a b'"},
		{plain.Complete(`parleyd backup create 'it'\''s mine' --data x`),
			`parleyd backup create 'it'\''s mine' --data x`},
		{plain.Complete("parleyd user reset-factors NAME"), "parleyd user reset-factors NAME --data './-a b'"},
		{plain.Complete("parleyd sso off --yes; parleyd bot list"),
			"parleyd sso off --yes --data './-a b'; parleyd bot list --data './-a b'"},
		{plain.Complete(another), another},
		{service.Complete("parleyd status shows"), "sudo -u parley parleyd status --data /var/lib/parley shows"},
		{service.Complete(service.Command("parleyd upgrade")), "sudo -u parley parleyd upgrade --data /var/lib/parley"},
		{service.Complete(MovedRemedy), MovedRemedy + ". " + serviceFlags},
		{service.StartCommand(), "sudo systemctl enable --now parleyd"},
		{service.ownerRemedy("parley", "ada"), sudoRemedy},
		{service.ownerRemedy("root", "parley"), "as root, make parley the owner of the whole directory:  chown -R parley /var/lib/parley"},
	} {
		if c.got != c.want {
			t.Errorf("got  %s\nwant %s", c.got, c.want)
		}
	}
}
