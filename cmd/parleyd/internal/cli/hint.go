package cli

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"parley/internal/terminal/shell"
	"parley/realnet/operator"
	"parley/realnet/serverdir"
)

// A command in a hint must work exactly as printed. This file adds the data directory to such commands, and adapts them
// for a server that runs as a system service or in a Kubernetes pod.

const (
	serviceUser = "parley"
	// AsService is the prefix for a command that must run as the service's user.
	AsService    = "sudo -u " + serviceUser + " "
	sudoRemedy   = "run the command with sudo -u " + serviceUser
	serviceFlags = "The service takes its flags from PARLEYD_FLAGS in /etc/default/parleyd, after sudo systemctl restart parleyd"
)

// ServerDir is a server's data directory, together with how the server is run. It is used to build hints.
type ServerDir struct {
	path    string
	Service bool // systemd runs the server as serviceUser
	pod     Pod  // zero outside a Kubernetes pod
}

// DirOf returns the ServerDir for path, detecting whether it belongs to a pod or to the system service.
func DirOf(path string) ServerDir {
	if pod, in := ThisPod(); in {
		return ServerDir{path: Either(path == "DIR", pod.data, path), pod: pod}
	}
	for _, units := range []string{"/usr/lib", "/usr/local/lib", "/etc"} {
		if _, err := os.Stat(units + "/systemd/system/parleyd.service"); err == nil &&
			filepath.Clean(path) == ServiceData {
			return ServerDir{path: path, Service: true}
		}
	}
	return ServerDir{path: path}
}

func (d ServerDir) inPod() bool { return d.pod.name != "" }

// Command returns a parleyd command line with --data and any sudo or kubectl prefix added.
func (d ServerDir) Command(line string) string {
	if d.inPod() {
		line = d.pod.expand("{exec} ") + line
	}
	return Either(d.Service, AsService, "") + line + " --data " + shell.Path(d.path)
}

// StartCommand returns the shell command that starts the server.
func (d ServerDir) StartCommand() string {
	if d.inPod() {
		return d.pod.ReleaseCommand() + "  (only if the pod is held: otherwise its server starts automatically)"
	}
	if d.Service {
		return "sudo systemctl enable --now parleyd"
	}
	return "parleyd serve --data " + shell.Path(d.path)
}

// frozenRemedy returns the hint for a server whose process exists but doesn't respond.
func (d ServerDir) frozenRemedy() string {
	if d.inPod() {
		return d.pod.expand("check the pod's volume and node. Then  {kubectl} delete pod {pod}  restarts it, and keeps the volume. You can also run this command in another pod")
	}
	restart := Either(d.Service, "sudo systemctl restart parleyd",
		"kill it with kill -9 PID, and start it again: "+d.StartCommand())
	return "if its process was stopped, resume it with kill -CONT PID. If not, check the disk (see dmesg); then " +
		restart +
		". You can also run this command on another server"
}

// dataCommand matches a command that operates on an existing data directory, including its flags and placeholders. The
// second group captures a following "on" or "there", which shows that the command is meant for another server.
var dataCommand = regexp.MustCompile(`(?:` + AsService +
	`)?(parleyd (?:status|members(?: remove)?|set|upgrade|retention(?: general)?|domain(?: set| off| renew)?|user (?:release [\w.-]+|[a-z][a-z-]*)|sso (?:set|test|off)|bot (?:list|token [\w.-]+)|room list|files(?: lost| import| bucket)?|invite(?: server| list| revoke)?|` +
	`reports(?: dismiss)?|verify|condemn|confirm-restore|backup create (?:\\'|'[^']*'|,\S|[^\s,])+)(?: (?:--[a-z-]+|[A-Z_]+\b|n\d+\b))*)( on | there\b)?`)

// otherTarget matches the flags that make it unnecessary to add --data to a command.
var otherTarget = regexp.MustCompile(` --(data|server|help)\b`)

// Complete fills in this directory for each command in text that matches dataCommand and has the placeholder "--data
// DIR" or no --data at all. It skips commands that are meant for another server or that match otherTarget.
func (d ServerDir) Complete(text string) string {
	if d.inPod() {
		text = d.pod.rewrite(text)
	}
	text = dataCommand.ReplaceAllStringFunc(text, func(match string) string {
		parts := dataCommand.FindStringSubmatch(match)
		line := strings.Replace(parts[1], " --data DIR", "", 1)
		if parts[2] != "" || otherTarget.MatchString(line) {
			return match
		}
		return d.Command(line)
	})
	if d.Service && strings.Contains(text, "once with") {
		text += ". " + serviceFlags
	}
	return text
}

// CompleteHints applies ServerDir.Complete to the hint in err, if the --data flag of cmd names a server's directory.
func CompleteHints(cmd *cobra.Command, err error) error {
	data := cmd.Flag("data")
	if err == nil || data == nil || data.Value.String() == "" {
		return err
	}
	if _, none := serverdir.LoadHome(data.Value.String()); none != nil {
		return err
	}
	dir := DirOf(data.Value.String())
	if refused, ok := errors.AsType[*operator.ChangeRejectedError](err); ok {
		return errors.New(dir.Complete(refused.Reason))
	}
	if exit, ok := errors.AsType[*Error](err); ok {
		return &Error{exit.Code, err, dir.Complete(exit.Hint)}
	}
	return err
}

// MovedRemedy is the hint for servers whose addresses may have changed.
const MovedRemedy = "If addresses have changed, start each server once with --advertise HOST:PORT and with --peer set to the address of another server"
