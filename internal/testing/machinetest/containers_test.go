//go:build nightly && linux

package machinetest

import (
	"strings"
	"testing"

	"parley/internal/testing/tier"
)

const (
	containersPage = "operating/containers.md"
	imagePattern   = "*_amd64.image.tar"
	enableDocker   = "sudo systemctl enable --now docker" // as installing Docker does
)

// engine says how a reader's commands differ from those that the manual shows for Docker.
type engine struct {
	name, program string
	prepare       []string
	runFlags      string
	installToken  string
	tokenFolder   string
}

func engines(p page) []engine {
	install := p.command("sudo install")
	lowPorts := p.command("--sysctl")
	return []engine{
		{name: "docker", program: "docker", prepare: []string{enableDocker}, installToken: install,
			tokenFolder: "/etc/parley"},
		{name: "podman", program: "sudo podman", prepare: []string{p.command("sudo systemctl enable podman-restart")},
			runFlags: lowPorts, installToken: install, tokenFolder: "/etc/parley"},
		{name: "rootless", program: "podman", runFlags: lowPorts, installToken: p.command("podman unshare"),
			tokenFolder: "~/parley",
			prepare: []string{p.command("sudo tee"), p.command("sysctl --load"),
				p.command("systemctl --user"), p.command("enable-linger")}},
	}
}

// adapt turns a command for Docker into one for this engine, at the site.
func (e engine) adapt(command string) string {
	return strings.NewReplacer(
		"docker run", e.program+" run -v "+caFile+":"+caFile+":ro "+e.runFlags,
		"docker", e.program,
		"/etc/parley", e.tokenFolder,
	).Replace(fillIn(command))
}

// With each engine, a container with published ports founds a cluster and returns after a reboot. Another
// one joins in its place.
func TestPublishedPorts(t *testing.T) {
	tier.Nightly(t, "containers")
	for _, e := range engines(manual(t, containersPage)) {
		t.Run(e.name, e.followManual)
	}
}

func (e engine) followManual(t *testing.T) {
	s := startSite(t)
	page := manual(t, containersPage)
	command := func(text string) string { return e.adapt(page.command(text)) }
	for _, step := range e.prepare {
		s.enter(step)
	}
	s.download(packaged(t, imagePattern))
	s.enter(command("docker load"))
	s.enter(command("init --team --serve"))
	s.awaitPage("n1")
	s.enter(command("docker cp parley:"))
	s.joinPeers(program(t, "parleyd"), strings.TrimSpace(s.enter("sudo cat token")))
	s.awaitAs("ada", command("parleyd domain"), "for n1: ok", "for n3: ok")
	c := startCrowd(t, s.openInvite(s.enter(command("exec parley parleyd invite --admin")+" --uses 3")))
	check(t, c.progress())

	s.reboot()
	s.checkServes("n1", c) // before ada signs in, which would start her containers
	s.awaitAs("ada", e.adapt("docker ps"), "(healthy)")

	s.enter(e.adapt("docker stop parley && docker ps --all"), "Exited (0)")
	s.enter(command("docker volume rm"))
	s.enter("rm -f token && echo '" + s.replacementToken() + "' >token")
	s.enter(e.installToken)
	s.enter(command("join --advertise"))
	s.checkServes("n4", c)
	check(t, c.finish())
}

// Docker Compose runs the newest release's three servers. They keep a message through an upgrade, a
// reboot, and a replacement.
func TestComposeUnderDocker(t *testing.T) {
	tier.Nightly(t, "compose")
	m := boot(t, hardware{memoryMiB: 1536, cpus: 1, ownClock: true})
	page := manual(t, containersPage)
	awaitStatus := func(texts ...string) string {
		return m.awaitAs("ada", page.command("first parleyd status"), append(texts, "3 of 3 up", "can lose 1 more")...)
	}
	m.enter(enableDocker)
	m.put(program(t, "parley"), "/usr/bin/parley")
	m.download(packaged(t, "compose.yaml"))
	m.download(provided(t, "PARLEY_RELEASED_DIST", imagePattern))
	m.enter(page.command("docker load") + " && rm -f *.tar")
	m.enter(page.command("compose up"))
	awaitStatus()
	invite := find(t, `parley://\S+`, m.enter(page.command("first parleyd invite")))
	m.enter("printf '%s\\n' '" + invite + "' 'a long password' | parley join --name ada --password-stdin")
	m.enter("parley send '#general' from the first day")

	m.download(packaged(t, imagePattern))
	m.enter(page.command("docker load"))
	version := strings.Fields(m.enter("parley --version"))[1]
	for i, service := range []string{"first", "second", "third"} {
		m.enter(strings.Replace(page.command("--no-deps"), "NAME", service, 1))
		if status := awaitStatus(); strings.Count(status, version) < i+1 {
			t.Fatalf("want %d servers of %s:\n%s", i+1, version, status)
		}
	}
	m.reboot()
	m.await("curl --fail-early -fsS http://localhost:{2,3,4}057/readyz http://localhost:{2,3,4}058", "<title>")

	m.enter("docker compose rm --stop --force first && docker volume rm parley_first")
	m.enter(page.command("second parleyd invite server"))
	m.enter("sed -i 's/init --team --serve/join/' compose.yaml")
	m.enter(page.command("compose up"))
	awaitStatus("n4")
	m.awaitAs("ada", "parley history '#general'", "from the first day")
}
