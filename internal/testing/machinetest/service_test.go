//go:build nightly && linux

package machinetest

import (
	"fmt"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/tier"
)

const asParley = "sudo -u parley parleyd "

// service is a site whose machine has the .deb.
type service struct {
	*site
	page  page
	crowd *crowd
}

// The .deb works under systemd as the manual says, while people chat: from the newest release's package to a purge and
// a new server.
func TestService(t *testing.T) {
	tier.Nightly(t, "machines")
	s := &service{site: startSite(t), page: manual(t, "operating/install.md")}
	s.foundWithRelease()
	s.upgrade()
	s.restart()
	s.purge()
	s.joinOnNewDisk()
	s.stallDisk()
	s.startWithWrongFlag()
	check(t, s.crowd.finish())
}

// install installs the package from the directory that an environment variable names.
func (s *service) install(dist string, texts ...string) {
	s.run("rm -f /home/ada/*.deb")
	s.download(provided(s.t, dist, "*_amd64.deb"))
	s.enter(s.page.command("apt install"), texts...)
}

func (s *service) foundWithRelease() {
	const dist = "PARLEY_RELEASED_DIST"
	s.install(dist)
	printed := s.enter(fillIn(s.page.command("parleyd init")), s.page.command("systemctl enable"))
	s.enter(s.page.command("systemctl enable"))
	s.awaitPage("n1")
	s.joinPeers(unpackProgram(s.t, provided(s.t, dist, archivePattern), "parleyd"), find(s.t, tokenPattern, printed))
	s.crowd = startCrowd(s.t, s.openInvite(printed))
	check(s.t, s.crowd.progress())
}

// upgrade demands that today's package restarts the server only when it may stop, and keeps the operator's flags.
func (s *service) upgrade() {
	s.run("echo '" + s.page.command("PARLEYD_FLAGS=") + "' >>/etc/default/parleyd")
	const askProcess = "systemctl show parleyd -p MainPID"
	process := s.run(askProcess)
	s.peers[1].stop()
	// apt gives the package's scripts a terminal, but dpkg leaves them the pipe.
	s.install("PARLEY_DIST", "n1 cannot be stopped safely", "waiting: the other servers would not form a majority",
		"n3 is not responding", "still runs the old one")
	s.enter(askProcess, strings.TrimSpace(process))
	s.peers[1].start(s.t)
	s.enter("sudo dpkg --install *.deb", "n1 can be stopped safely")
	parleyd := program(s.t, "parleyd")
	s.awaitStatus(strings.Fields(host(s.t, parleyd, "--version"))[1])
	s.enter("pgrep --list-full parleyd", "--log json")
	for _, p := range s.peers {
		p.stop()
		p.parleyd = parleyd
		p.start(s.t)
		s.awaitStatus()
	}
	s.awaitAs("ada", asParley+"upgrade", fmt.Sprint("level ", chat.NewestLevel))
}

// restart demands that the server returns after a reboot and a crash.
func (s *service) restart() {
	s.reboot()
	s.checkServes("n1", s.crowd)
	s.await("journalctl --boot=-1 --unit=parleyd", "parleyd.service: Deactivated successfully")
	s.run("systemctl kill --signal=KILL parleyd")
	s.await("systemctl show parleyd -p NRestarts -p ActiveState", "NRestarts=1", "ActiveState=active")
}

// purge demands that the service is gone, and the data is not.
func (s *service) purge() {
	s.enter("sudo apt purge --yes parley-chat", "Kept: /var/lib/parley")
	s.run(`test -z "$(pgrep parleyd; find /etc/systemd -name 'parleyd*')"; ls /var/lib/parley/node.json /var/backups/parley/*.backup`)
}

func (s *service) joinOnNewDisk() {
	s.enter(s.page.command("apt install"))
	s.run("mount /dev/vda /var/lib/parley")
	token := s.replacementToken()
	s.enter(s.page.command("sudo install -d"))
	s.enter("echo '" + token + "' | " + manual(s.t, "operating/servers.md").command("parleyd join"))
	s.enter(s.page.command("systemctl enable"))
	s.checkServes("n4", s.crowd)
	s.awaitAs("ada", s.page.command("parleyd status"), "3 of 3 up")
	s.await("ls /var/backups/parley/*-n4-*.backup")
}

// stallDisk demands that the server lives through a disk that takes no writes, and serves again without a person.
// Its log tells of a stall, or of a pause if a write to SQLite's shared memory has held up the whole process.
func (s *service) stallDisk() {
	s.run("fsfreeze --freeze /var/lib/parley")
	check(s.t, s.crowd.progress())
	// the length of the fault
	s.run(fmt.Sprintf("sleep %.0f; fsfreeze --unfreeze /var/lib/parley", 2*replica.SaveLimit.Seconds()))
	s.await(
		"journalctl --boot --unit=parleyd --lines=100 --grep='the disk is responding again|the whole process' | grep node=n4",
	)
	s.checkServes("n4", s.crowd)
	s.enter("systemctl show parleyd -p NRestarts -p ActiveState", "NRestarts=0", "ActiveState=active")
}

// startWithWrongFlag demands that systemd gives up, because that needs a person.
func (s *service) startWithWrongFlag() {
	s.run("echo PARLEYD_FLAGS=--wrong >/etc/default/parleyd\nsystemctl restart parleyd || true")
	s.enter("systemctl show parleyd -p ActiveState -p ExecMainStatus", "ActiveState=failed", "ExecMainStatus=64")
}
