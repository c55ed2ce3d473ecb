package cli

import (
	"encoding/json"
	"errors"
	"io"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/sys/bounded"
	"parley/realnet/operator"
)

// jsonError is the error of a command that was run with --json. It has the same fields as an error of parley.
type jsonError struct {
	V    int    `json:"v"`
	T    string `json:"t"`
	Code string `json:"code"`
	Msg  string `json:"msg"`
	Hint string `json:"hint,omitempty"`
}

// ReportJSON is like Report, but prints a JSON object with a code that scripts can rely on.
func ReportJSON(err error, w io.Writer) int {
	if err == nil {
		return ExitOK
	}
	exit := classify(err)
	encoder := json.NewEncoder(w)
	encoder.SetEscapeHTML(false)
	object := jsonError{1, "err", errorCode(exit), bounded.Message(exit.Error()), bounded.Message(exit.Hint)}
	_ = encoder.Encode(object) // the exit code remains
	return exit.Code
}

const (
	// noQuorum means that `parleyd` reached a server, but the cluster has no quorum.
	// Not applied or unknown: start the stopped servers, and check `parleyd status`.
	noQuorum = "E_NO_QUORUM"
	// unreachable means that `parleyd` could not reach the server.
	// Not applied: start the server, or check `--data`.
	unreachable = "E_UNREACHABLE"
	// tryAgain means that a temporary problem stopped `parleyd`.
	// Not applied or unknown: follow the hint, then run the command again.
	tryAgain = "E_TRY_AGAIN"
)

var codesByExit = map[int]string{
	ExitNo: "E_FAILED", ExitNoQuorum: noQuorum, ExitUsage: "E_USAGE", ExitNoServer: unreachable,
	ExitDisk: "E_DISK", ExitTryAgain: tryAgain, ExitConfig: "E_CONFIG",
}

func errorCode(exit *Error) string {
	switch {
	case RejectionCode(exit) != chat.OK:
		return string(RejectionCode(exit))
	case errors.Is(exit, operator.ErrNoMajority):
		return "E_TIMEOUT"
	case errors.As(exit, new(*operator.LevelError)):
		return string(replica.OlderServer)
	}
	return codesByExit[exit.Code]
}
