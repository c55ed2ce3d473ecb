package cli

import (
	"regexp"
	"strings"
	"sync"

	"parley/internal/terminal/shell"
)

// Hints throughout the code assume a machine with a shell. This file rewrites them for a Kubernetes pod.
// TestHintsFitAPod fails if a hint needs a rewrite rule and has none.

// podHints lists the rewrite rules, which are applied in order. No rule's output may match a rule again. Pod.expand
// fills in the {placeholders}. A hint that parleyd status may show for another server must not name this pod.
var podHints = []struct{ pattern, instead string }{
	// Hints about addresses. A pod keeps its DNS name, and the chart sets the flags.
	{`Open or forward port (\S+) \(firewall, NAT\), or start it once with the right --advertise HOST:PORT`,
		"If its pod has just started, their DNS caches still have its old address, which resolves automatically. " +
			"If it lasts for minutes, check that the network policies allow port $1 between the pods"},
	{regexp.QuoteMeta(MovedRemedy), "{kubectl} get pods  shows which pods run"},
	{`A firewall can make a running server look stopped, so check on its own machine`,
		"A network policy can make a running server look stopped"},
	{`(If most servers are permanently lost, see docs/operating/)troubleshooting\.md`, "${1}kubernetes.md"},
	{`(a server that is permanently lost, see docs/operating/)servers\.md`, "${1}kubernetes.md"},
	{`If the others run at new addresses, start this server once with --peer HOST:PORT of any of them`,
		"{kubectl} get pods  shows which run. DNS may need a minute to find a new one"},
	{`Start it once with  --advertise \S+ --listen \S+  ` +
		`(if it is behind NAT[^"\n]*if all have moved|or, if that is intended[^"\n]*--listen [^\s"]+)`,
		"Take --listen and --advertise out of extraArgs, and {upgrade}"},
	{`start it once with  --advertise \S+ --listen [^\s"]+`, "take --listen out of extraArgs, and {upgrade}"},
	{`(for other machines, )start the servers once with --advertise HOST:PORT, and create a new token`,
		"${1}create a token in a pod"},
	{`check the firewall and --advertise, and that its process is not stopped\. Behind NAT, [^"\n]*`,
		"DNS may need a minute to find a new pod. If this lasts, check the cluster's DNS and the network policies"},
	{`check the name and the firewall between`, "wait a minute for DNS, and check the network policies between"},
	{`stop all servers, install this version on each, and start them`, "{upgrade}, and delete all pods at once"},
	{`no firewall is in the way`, "no network policy is in the way"},
	{`If another program uses that address, move this server with --advertise HOST:PORT`,
		"If not, a flag in extraArgs or another container of the pod has its port"},
	{`Pass its own address with --advertise\. If \S+ has moved too, add --peer HOST:PORT with the new address of any member`,
		"This pod has the volume of another. Give each pod its own claim"},
	{`start all with the same list`, "wait until the rollout has reached all pods"},

	// Hints about repairs. A pod has one data directory, and can run commands only while its container is running.
	{regexp.QuoteMeta(retrieveRemedy), "Keep this pod's volume. Hold the pod, and save its data with  " +
		"{exec} parleyd backup create - --data {data} > FILE"},
	{`(they are permanently lost), restart this server`, "$1, delete this pod"},
	{regexp.QuoteMeta(damagedRemedy),
		"no other server has the missing data. Both of these commands require a held pod, and keep " +
			"the corrupt database.  {exec} parleyd recover --data {data}  continues with what is intact. With --from NAME, it restores " +
			"one of the backups that  {exec} parleyd backup list  shows"},
	{`(from a backup: )` + regexp.QuoteMeta(restoreCommand),
		"$1 {exec} parleyd recover --data {data} --from NAME  with a name from parleyd backup list"},
	{regexp.QuoteMeta(restoreCommand), "{exec} parleyd recover --data {data} --from - < FILE"},
	{`parleyd backup create FILE((?: --data [^\s,"\\]+| --damaged)*)`, "parleyd backup create -$1 > FILE"},
	{`files import SOURCE((?: --data [^\s,"\\]+)?)`, "files import$1 - < BACKUP"},
	{`mail set --password-file FILE((?: --data [^\s,"\\]+)?)`, "mail set$1 --password-file - < FILE"},
	{`sso set --client-secret-file FILE((?: --data [^\s,"\\]+)?)`, "sso set$1 --client-secret-file - < FILE"},
	{`stop all servers, and run parleyd recover --data LEARNER_DIR on the learner`,
		"hold all pods, and run  parleyd recover --data {data}  in the pod of the learner"},
	{`stop them, and recover the one whose log ends latest \(parleyd log inspect --data EACH_DIR\)`,
		"hold their pods too, and recover the one whose log ends latest (parleyd log inspect in each)"},
	{`start this server again, or stop that one and recover there`,
		"end this pod's hold, or hold that pod and recover there"},
	{`(has a leader, so )start this server again`, "${1}end this pod's hold"},
	{`start the server whose data you want to keep`, "end the hold of the pod whose data you want to keep"},
	{`parleyd condemn --help`, "hold the pods that are wrong, and see parleyd help condemn"},
	{`parleyd join --data NEW_DIR here(, with an empty directory)?`,
		"parleyd found join here, after  {empty}  has deleted all of this pod's data and the pod has been recreated"},
	{`parleyd join --data NEW_DIR with an empty directory`,
		"parleyd found join in a pod with an empty volume"},
	{`run  parleyd join --data DIR  on [^\n]* and paste`,
		"run  {kubectl} exec -i POD -- parleyd found join  for the empty pod, and paste"},
	{`parleyd init --token-file FILE writes one, and so does (parleyd invite server --token-file FILE)`,
		"$1 writes one"},
	{`Pass another --data, or move the data elsewhere`,
		"To restore in place, hold the pod with  {hold}  and give the backup to  {exec} parleyd recover --data {data} --from -"},
	{`choose another --data, or move this one away`, "if nobody needs what is there,  {empty}  deletes it"},
	{`put that file back, or empty the directory`,
		"in a held pod, parleyd backup cat saves the newest backup. Then  {empty}  deletes all"},
	{`empty the directories of all, and start them again`, "delete all pods together with their volume claims"},
	{`Check --data, or create a cluster with parleyd init --data DIR`,
		"The pod is held, or is waiting for a cluster or a token. To see which, run  {kubectl} logs {pod}"},
	{`Run the same parleyd init, join or backup restore again`,
		"Run the same parleyd found join or backup restore again"},
	{`if this server has never had a database, create one with parleyd init|run parleyd init again`,
		"see Replacing a server, and Backups and restoring, in docs/operating/kubernetes.md"},
	{`Stop it,? and disable its service`, "Hold its pod, or uninstall what runs it"},
	{`stop (n\S+) and disable its service`, "hold the pod of $1, or uninstall what runs it"},
	{`Disable its service\. parleyd backup create - --data OLD_DIR > FILE saves`,
		"Hold its pod: parleyd backup create - > FILE there saves"},
	{`stop the other, and let its machines join with empty directories`,
		"hold the other's pods, and let them join with empty volumes"},
	{`start a local cluster with parleyd dev`, "{kubectl} get pods  shows which pods run"},

	// Hints about starting and stopping.
	{`is in use: stop (its|the) server`, "is in use: first hold the pod with  {hold}"},
	{`a server is probably running with this data directory\. Stop it first, or check --data`,
		"the pod's server or another command is running. First hold the pod:  {hold}"},
	{`run this command where an empty server is waiting`,
		"run this command in a pod that has an empty volume and is not held"},
	{`stop the server and (?:give|run) this command again`, "hold the pod with  {hold}  and run this command again"},
	{`stop this server, delete (\S+) in its directory, and start it`,
		"hold its pod, delete $1 in its directory ({shell}), and end the hold"},
	{`start the server: it will fetch`, "end the pod's hold, if it has one: the server will fetch"},
	{`start the server and run parleyd verify`, "end the hold with  {unhold}  and run parleyd verify"},
	{`[,;]? then start the server again`, ". Kubernetes restarts the server automatically"},
	{`then restart the server`, "then delete its pod, which keeps the volume"},
	{`restart each server with this version`, "wait until the rollout of this version has ended"},
	{`(restart it|(end it, and )?start it) with this (version|one)`,
		"wait until the rollout of this version has ended"},
	{`restart each full server with (--ballast 0)`, "{upgrade} with $1 in extraArgs"},
	{`Start it without (--diary), and delete that folder`, "Take $1 out of extraArgs, and delete its folder ({shell})"},
	{`start (?:it|the server|each server|this one) (?:once )?with `, "{upgrade} with extraArgs that have "},
	{`Start (?:it|the server) (?:once )?with `, "Set extraArgs, and {upgrade}: give the server "},
	{`start (the servers|those) that are down`, "bring back the pods that are down or held"},
	{`Start (the servers|those) that are down`, "Bring back the pods that are down or held"},
	{`restart the servers one at a time`, "delete the pods one at a time"},
	// Without the capture group, tests would mistake this pattern for a line-mode command.
	{`\b(start) the servers\b`, "bring back the pods"},
	{`: start it( first|, or choose another address)`, ": bring its pod back$1"},

	// Hints about the machine and its disk.
	{`\((the system's log has more, )?see dmesg\)`, "(see the pod's events, and the kernel log of its node)"},
	{`mount the file system read-write\. If it became read-only unexpectedly, its disk has failed: see dmesg`,
		"a pod can write only to its volume and to /tmp. If the volume has become read-only, see the kernel log of its node"},
	{`\. The service also needs its folder in ReadWritePaths`, ""},
	{`the service may write only to the directories in its ReadWritePaths: see docs/operating/install\.md`,
		"a pod can write only to its volumes"},
	{"if the disk fails intermittently, copy the whole directory to another disk first",
		"if the disk fails intermittently, first save a backup with  {exec} parleyd backup cat > FILE"},
	{`delete other files on that disk, such as logs or old backups, or enlarge it`,
		"enlarge the volume as docs/operating/kubernetes.md says, or see parleyd backup delete"},
	{`Free up space, or delete the oldest backups`, "Enlarge the volume, or send the backups to a bucket"},
	{`Mount their disk, or create the folder again:  mkdir -p [^\s"]+`,
		"Mount their volume into the pod again, or name another folder with --backups"},
	{`create it first:  mkdir -p [^"\n]*`, "write to standard output instead: FILE is -"},
	{`(run parleyd as [^"\n]*)?as root[^"\n]*:  ?chown -R [^"\n]*`,
		"the volume must belong to the pod's user: give the pod the user id that it had before, or have the volume's owner changed"},
	{`Restrict it with chmod 600`, "The pod fixes that when it starts, so delete the pod, which keeps the volume"},
	{`a file made immutable \(lsattr -d shows it, chattr -i undoes it\), or a security module`,
		"the storage driver, or a security module of the node"},
	{`(aise the limit): ulimit -n, or LimitNOFILE= in its systemd unit`, "$1 in the container runtime of the node"},
	{`raise the limit: sysctl fs.file-max`, "raise fs.file-max on the node"},
	{`stop other programs, or give the server more memory`, "{upgrade} with more memory in resources"},
	{`Stop the program that uses the port \(see ss -ltnp\), and the server will take it over\. Or`,
		"Leave HTTPS to the Ingress, or"},
	{`Run the server with the package's systemd unit, or let it bind the port: [^"\n]* and start it again`,
		"In a pod, the Ingress serves the domain: run parleyd domain off"},
	{` \(see /etc/hosts\)`, " (see the pod's hostAliases)"},
	{`With ssh, leave out -t`, "With kubectl exec, leave out -t"},
	{`change to an accessible folder, for example with cd /tmp, or pass`, "use the folder /tmp, and pass"},

	// Hints about individual files.
	{`(to the old data here), so delete them (once the new cluster has all that you need)`,
		"$1: $2, delete their volumes, and run  {exec} parleyd recover clean --data {data}"},
	{`Delete that folder (once you are sure that nothing is missing)`,
		"Run  {exec} parleyd recover clean --data {data}  $1"},
}

var podPatterns = sync.OnceValue(func() (patterns []*regexp.Regexp) {
	for _, hint := range podHints {
		patterns = append(patterns, regexp.MustCompile(hint.pattern))
	}
	return patterns
})

func (p Pod) rewrite(text string) string {
	for i, pattern := range podPatterns() {
		if pattern.MatchString(text) {
			text = pattern.ReplaceAllString(text, p.expand(podHints[i].instead))
		}
	}
	text = strings.ReplaceAll(text, " --data DIR", " --data "+shell.Path(p.data))
	if needsShell().MatchString(text) && !strings.Contains(text, "/proc/1/root") {
		text = needsShell().ReplaceAllString(text, p.expand("$0 ({shell})"))
	}
	return text
}

// needsShell matches, up to the end of the clause, the rare hints that involve an individual file. Those hints are
// kept, with instructions for getting a shell appended.
var needsShell = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(Delete that folder|[Rr]emove the (file|link)|is damaged: delete it|is corrupt, remove it|` +
		`Delete it, if no other server|uses that folder, delete|delete it (yourself|manually)|delete its line|[Dd]elete (the )?damaged copies)` +
		`(\.?[^.:,;"\\\n ]| \.?[^.:,;"\\\n ])*`)
})

// UnusedPodRules returns the patterns that match none of the texts, even after the earlier rules have been applied.
func UnusedPodRules(texts []string) (unused []string) {
	all := strings.Join(append([]string{damagedRemedy, missingRemedy.alone}, texts...), "\n") // not single literals
	for i, pattern := range podPatterns() {
		if !pattern.MatchString(all) {
			unused = append(unused, pattern.String())
		}
		all = pattern.ReplaceAllString(all, podHints[i].instead)
	}
	return unused
}
