package cli

import (
	"cmp"
	"io"
	"os"
	"strings"

	"parley/internal/terminal/shell"
)

// The Helm chart sets these environment variables.
const (
	podVariable     = "PARLEYD_POD" // formatted as NAMESPACE/NAME
	releaseVariable = "PARLEYD_RELEASE"
)

// Pod identifies the Kubernetes pod, created by the Helm chart, in which parleyd runs. Its operator has kubectl and
// helm, but no shell in the pod.
type Pod struct {
	namespace, name, release, data string
}

// ThisPod returns the current pod according to the environment, and reports whether parleyd is running in one.
func ThisPod() (pod Pod, in bool) {
	namespace, name, _ := strings.Cut(os.Getenv(podVariable), "/")
	if namespace == "" || name == "" {
		return Pod{}, false
	}
	return Pod{namespace, name, cmp.Or(os.Getenv(releaseVariable), "RELEASE"), cmp.Or(os.Getenv(DataVariable), "DIR")},
		true
}

// expand replaces the {placeholders} in text. The replacements contain no quotes, backslashes or line breaks, because
// text may be a line of JSON.
func (p Pod) expand(text string) string {
	kubectl := "kubectl -n " + p.namespace
	return strings.NewReplacer(
		"{kubectl}", kubectl,
		"{pod}", p.name,
		"{data}", shell.Path(p.data),
		"{exec}", kubectl+" exec -i "+p.name+" --",
		"{hold}", kubectl+" annotate --overwrite pod "+p.name+" parley/hold=true",
		"{unhold}", kubectl+" annotate pod "+p.name+" parley/hold-",
		"{empty}", kubectl+" delete pvc/data-"+p.name+" pod/"+p.name+" --wait=false",
		"{upgrade}", "upgrade the Helm release "+p.release,
		"{shell}", "the image has no shell, but  "+kubectl+
			" debug -it POD --image=busybox --target=parleyd --profile=restricted  "+
			"has the pod's files below /proc/1/root",
	).Replace(text)
}

// ReleaseCommand returns the command that ends the pod's maintenance hold, so that its server starts again.
func (p Pod) ReleaseCommand() string { return p.expand("{unhold}") }

// ExitHint returns the hint to print after an error that terminates the pod's container.
func (p Pod) ExitHint() string {
	return p.expand("Kubernetes will restart this container, and you cannot run commands in it meanwhile. To run one, first hold the pod:\n  {hold}\nAfter its next restart, within 5 minutes, the pod runs without a server. To release the hold:\n  {unhold}")
}

// ForPod rewrites the hints in text for Kubernetes if parleyd is running in a pod. Otherwise it returns text unchanged.
func ForPod(text string) string {
	if pod, in := ThisPod(); in {
		return pod.rewrite(text)
	}
	return text
}

// WriterForPod returns a writer that applies ForPod to each write. Use it only for messages, never for data. Outside a
// pod, it returns w.
func WriterForPod(w io.Writer) io.Writer {
	if pod, in := ThisPod(); in {
		return podWriter{w, pod}
	}
	return w
}

type podWriter struct {
	to  io.Writer
	pod Pod
}

func (w podWriter) Write(text []byte) (int, error) {
	if _, err := io.WriteString(w.to, w.pod.rewrite(string(text))); err != nil {
		return 0, err
	}
	return len(text), nil
}
