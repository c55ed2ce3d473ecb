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

	"parley/cmd/parley/internal/problem"
	"parley/cmd/parley/internal/safe"
	lin "parley/linearizability"
)

// apart in the environment says that this process judges for another.
const apart = "PARLEY_CHECKS_APART"

// judgeApart judges large histories in a process of its own. One that needs more memory than there is gets killed, or
// ends in a stack trace of the runtime; the process that waits for it can say in a sentence what happened. It returns
// false if that is not needed.
func (c *Checker) judgeApart(ctx context.Context, files []string) (bool, error) {
	real, ok := c.Stderr.(*os.File)
	if !ok || runtime.GOOS == "windows" || c.Getenv(apart) != "" || !isLarge(files) {
		return false, nil
	}
	if slices.ContainsFunc(files, func(file string) bool { return strings.HasSuffix(file, "/fd/3") }) {
		return false, nil // the other process has its stderr there
	}
	self, err := os.Executable()
	if err != nil {
		return false, nil
	}
	var crash bytes.Buffer // what the runtime says; all else goes to the real stderr
	cmd := exec.CommandContext(ctx, self, os.Args[1:]...)
	cmd.Args[0] = os.Args[0]
	cmd.Env = append(os.Environ(), apart+"=1")
	cmd.Stdin = os.Stdin
	cmd.Stdout = os.Stdout
	cmd.Stderr = &crash
	cmd.ExtraFiles = []*os.File{real}
	var exit *exec.ExitError
	switch err := cmd.Run(); {
	case ctx.Err() != nil:
		return true, ctx.Err()
	case !errors.As(err, &exit):
		return err == nil, nil // if it did not even start, this process has to do
	}
	status, _ := exit.Sys().(syscall.WaitStatus)
	if (status.Signaled() && status.Signal() == syscall.SIGKILL) || outOfMemory.Match(crash.Bytes()) {
		return true, &problem.Error{Exit: lin.Unknown.ExitCode(),
			Text: "there is not enough memory to judge " + safe.Text(strings.Join(files, ", ")),
			Hint: "it needs about the size of the file; close other programs, raise the limit (ulimit -v), or take another machine"}
	}
	_, _ = real.Write(crash.Bytes())
	return true, &problem.Error{Exit: exit.ExitCode(), Quiet: true}
}

// outOfMemory is what the runtime says when it gets no memory, or none for the stack of a thread.
var outOfMemory = regexp.MustCompile(
	`out of memory|annot allocate memory|failed to reserve|pthread_create failed|new OS thread`,
)

// isLarge says that files together could take more memory than people would expect of any program. A pipe, and
// what is packed, may have any length.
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
	return total >= large/8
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

// Stderr is where a process that judges for another writes: what stands on the usual one is taken for a crash.
func Stderr() *os.File {
	if os.Getenv(apart) != "" {
		return os.NewFile(3, "stderr")
	}
	return os.Stderr
}
