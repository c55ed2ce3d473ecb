package wire

import (
	"errors"
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
)

// This file encodes and decodes attachments and their replication status.

// fileCodecs encode, decode and validate the commands for attachments and profile photos.
var fileCodecs = []*callCodec{
	newCallCodec(
		func(c chat.DropFile) *Call_DropFile { return &Call_DropFile{&DropFile{File: uint64(c.File)}} },
		func(w *Call) (chat.DropFile, error) {
			return chat.DropFile{File: chat.FileID(w.GetDropFile().GetFile())}, nil
		},
		noTextToCheck[chat.DropFile],
	),
	newCallCodec(
		func(c chat.SetPhoto) *Call_SetPhoto { return &Call_SetPhoto{&SetPhoto{File: uint64(c.File)}} },
		func(w *Call) (chat.SetPhoto, error) {
			return chat.SetPhoto{File: chat.FileID(w.GetSetPhoto().GetFile())}, nil
		},
		noTextToCheck[chat.SetPhoto],
	),
}

// convertNumbers converts a list of IDs from one integer type to another.
func convertNumbers[To, From ~uint64](list []From) (converted []To) {
	for _, n := range list {
		converted = append(converted, To(n))
	}
	return converted
}

func encodeFileKey(key chat.FileKey) string {
	if key.ID == 0 {
		return ""
	}
	return key.String()
}

// EncodeFile converts the metadata of a stored or lost file to its wire form.
func EncodeFile(f *chat.File) *File {
	return &File{Key: f.Key().String(), Size: f.Size, Name: f.Name, Type: f.Type, Width: f.Width, Height: f.Height,
		Lost: f.State == chat.FileLost}
}

// DecodeFile decodes a file's metadata. The name is returned as the server sent it, without being sanitised.
func DecodeFile(w *File) (chat.File, error) {
	key, ok := chat.ParseFileKey(w.GetKey())
	if !ok || w.GetSize() <= 0 {
		return chat.File{}, fmt.Errorf("file %.100q of %d bytes: bad key or size", w.GetKey(), w.GetSize())
	}
	f := chat.File{ID: key.ID, Sum: key.Sum, Size: w.Size, Name: w.Name, Type: w.Type, Width: w.Width, Height: w.Height,
		State: chat.FileStored}
	if w.Lost {
		f.State = chat.FileLost
	}
	return f, errors.Join(text("name of a file", f.Name), text("type of a file", f.Type))
}

func encodeAttachments(a *chat.Attachments) (list []*File) {
	for i := 0; a != nil && i < len(a.List); i++ {
		list = append(list, EncodeFile(&a.List[i]))
	}
	return list
}

func decodeAttachments(w []*File) (*chat.Attachments, error) {
	if len(w) == 0 {
		return nil, nil
	}
	list, err := decodeEach("files", w, DecodeFile)
	return &chat.Attachments{List: list}, err
}

func encodeFileReport(r *replica.FileReport) *FileReport {
	return &FileReport{
		Boot: r.Boot, Seq: r.Seq, Applied: uint64(r.Applied), Through: uint64(r.Through),
		Lacks: convertNumbers[uint64](r.Lacks), Holds: convertNumbers[uint64](r.Holds), Put: convertNumbers[uint64](r.Put),
		Lacking: r.Lacking, Room: r.Room,
		Short: r.Short,
	}
}

func decodeFileReport(w *FileReport) (*replica.FileReport, error) {
	if !slices.IsSorted(w.GetLacks()) || !slices.IsSorted(w.GetHolds()) {
		return nil, errors.New("a report of files is not sorted")
	}
	return &replica.FileReport{
		Boot: w.GetBoot(), Seq: w.GetSeq(), Applied: raft.Index(w.GetApplied()), Through: chat.FileID(w.GetThrough()),
		Lacks: convertNumbers[chat.FileID](w.GetLacks()), Holds: convertNumbers[chat.FileID](w.GetHolds()),
		Put:     convertNumbers[chat.FileID](w.GetPut()),
		Lacking: w.GetLacking(), Room: w.GetRoom(), Short: w.GetShort(),
	}, nil
}

func decodeReservation(b []byte) (*chat.ReserveFile, error) {
	cmd, err := chat.DecodeCommand(b)
	c, ok := cmd.(chat.ReserveFile)
	if !ok {
		return nil, errors.Join(err, fmt.Errorf("%T is no reservation of a file", cmd))
	}
	return &c, nil
}

// EncodeFileStatus converts a replica's attachment status to its wire form.
func EncodeFileStatus(s *replica.FileStatus) *FileStatus {
	count := func(c chat.FileCount) *FileCount { return &FileCount{Files: c.Files, Bytes: c.Bytes} }
	return &FileStatus{
		All: count(s.All), Reserved: count(s.Reserved), Lost: count(s.Lost), GivenUp: count(s.GivenUp),
		InBucket: count(s.InBucket),
		Scanned:  s.Scanned, Held: count(s.Held), Lacking: count(s.Lacking), Damaged: s.Damaged, NoRoom: s.NoRoom,
		LackingForMs: s.LackingFor.Milliseconds(),
		Bucket:       s.Bucket.URL, Unconfirmed: s.Unconfirmed, BucketError: s.BucketError, ChangeWaits: s.ChangeWaits,
	}
}

// EncodeFileSurvey converts a list of files, with the servers that hold or lack each, to its wire form.
func EncodeFileSurvey(s *replica.FileSurvey) *FileSurvey {
	w := &FileSurvey{More: s.More}
	for _, f := range s.List {
		w.List = append(w.List, &SurveyedFile{File: EncodeFile(&f.File), Holders: convertNumbers[uint64](f.Holders),
			Lackers: convertNumbers[uint64](f.Lackers)})
	}
	return w
}

// DecodeFileSurvey is the inverse of EncodeFileSurvey.
func DecodeFileSurvey(w *FileSurvey) (*replica.FileSurvey, error) {
	s := &replica.FileSurvey{More: w.GetMore()}
	for _, f := range w.GetList() {
		file, err := DecodeFile(f.GetFile())
		if err != nil {
			return nil, err
		}
		s.List = append(s.List, replica.SurveyedFile{File: file, Holders: convertNumbers[raft.ID](f.GetHolders()),
			Lackers: convertNumbers[raft.ID](f.GetLackers())})
	}
	return s, nil
}
