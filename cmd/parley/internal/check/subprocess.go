package check

import (
	"bytes"
	"context"
	"errors"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"parley/internal/terminal/problem"
	"parley/internal/terminal/safe"
	lin "parley/linearizability"
)

// subprocessEnv is the environment variable that marks this process as a checker subprocess.
const subprocessEnv = "PARLEY_CHECKS_APART"

// judgeApart checks large histories in a subprocess. A process that runs out of memory is killed or crashes with a
// runtime stack trace, and the parent can turn that into a clear error message. It returns false if the caller should
// run the check in this process.
func (c *Checker) judgeApart(ctx context.Context, files []string) (bool, error) {
	real, ok := c.Stderr.(*os.File)
	if !ok || runtime.GOOS == "windows" || c.Getenv(subprocessEnv) != "" || !isLarge(files) {
		return false, nil
	}
	if slices.ContainsFunc(files, func(file string) bool { return strings.HasSuffix(file, "/fd/3") }) {
		return false, nil // the subprocess uses fd 3 for its stderr
	}
	self, err := os.Executable()
	if err != nil {
		return false, nil
	}
	var crash bytes.Buffer // runtime crash output; other output goes to fd 3
	cmd := exec.CommandContext(ctx, self, os.Args[1:]...)
	cmd.Args[0] = os.Args[0]
	cmd.Env = append(os.Environ(), subprocessEnv+"=1")
	cmd.Stdin = os.Stdin
	cmd.Stdout = os.Stdout
	cmd.Stderr = &crash
	cmd.ExtraFiles = []*os.File{real}
	var exit *exec.ExitError
	switch err := cmd.Run(); {
	case ctx.Err() != nil:
		return true, ctx.Err()
	case !errors.As(err, &exit):
		return err == nil, nil // if the subprocess did not start, check in this process
	}
	status, _ := exit.Sys().(syscall.WaitStatus)
	if (status.Signaled() && status.Signal() == syscall.SIGKILL) || outOfMemory.Match(crash.Bytes()) {
		return true, &problem.Error{Exit: lin.Unknown.ExitCode(),
			Text: "not enough memory to check " + safe.Text(strings.Join(files, ", ")),
			Hint: "a million operations need about 1 GiB; close other programs, raise the limit (ulimit -v), or use another machine"}
	}
	_, _ = real.Write(crash.Bytes())
	return true, &problem.Error{Exit: exit.ExitCode(), Quiet: true}
}

// outOfMemory matches the Go runtime's messages when it cannot allocate memory or a thread's stack.
var outOfMemory = regexp.MustCompile(
	`out of memory|annot allocate memory|failed to reserve|pthread_create failed|new OS thread`,
)

// isLarge reports whether checking the files could use an unusually large amount of memory. Pipes and gzip files count
// as large because their length is unknown.
func isLarge(files []string) bool {
	total := int64(0)
	for _, file := range files {
		switch info, err := os.Stat(file); {
		case file == "-", err == nil && (!info.Mode().IsRegular() || isGzip(file)):
			return true
		case err == nil:
			total += info.Size()
		}
	}
	return total >= 8<<20
}

func isGzip(file string) bool {
	f, err := os.Open(file)
	if err != nil {
		return false
	}
	defer f.Close()
	var magic [2]byte
	n, _ := f.Read(magic[:])
	return string(magic[:n]) == "\x1f\x8b"
}

// Stderr returns the file for error output. A checker subprocess uses fd 3, because its parent treats anything on fd 2
// as crash output.
func Stderr() *os.File {
	if os.Getenv(subprocessEnv) != "" {
		return os.NewFile(3, "stderr")
	}
	return os.Stderr
}
