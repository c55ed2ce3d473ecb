package realnet

import (
	"context"

	"google.golang.org/grpc"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/wire"
)

const surveyPageSize = 1000

// SurveyFiles implements wire.AdminServer.
func (a *admin) SurveyFiles(ctx context.Context, w *wire.SurveyFilesRequest) (*wire.FileSurvey, error) {
	r, err := a.server.askUntilDecided(ctx, replica.SurveyFiles{After: chat.FileID(w.GetAfter()), Limit: surveyPageSize})
	if err != nil {
		return nil, err
	}
	return wire.EncodeFileSurvey(r.Survey), nil
}

// CheckFiles implements wire.AdminServer.
func (a *admin) CheckFiles(w *wire.CheckFilesRequest, stream grpc.ServerStreamingServer[wire.CheckedFile]) error {
	return a.server.files.CheckFiles(w, stream)
}
