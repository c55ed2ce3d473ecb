package wire

import (
	"testing"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"
)

// A part of a file reads as the generated code reads it, also into memory that held another one.
func FuzzFileParts(f *testing.F) {
	for _, m := range []proto.Message{
		&FilePart{Data: []byte("one")}, &UploadPart{Data: make([]byte, 300)},
		&UploadPart{Data: []byte("x"), Sum: []byte("y")},
		&UploadPart{Head: &UploadHead{Name: "a"}}, &DownloadPart{Data: []byte("three")}, &DownloadPart{},
	} {
		b, _ := Codec{}.Marshal(m)
		f.Add(b.Materialize())
		f.Add(b.Materialize()[:b.Len()/2])
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, used := range []proto.Message{
			&FilePart{Data: []byte("old")}, &UploadPart{Sum: []byte("old")}, &DownloadPart{File: &File{}},
		} {
			want := used.ProtoReflect().New().Interface()
			got := &Part{Frame: used, MaxBytes: len(b)}
			wantErr := proto.Unmarshal(b, want)
			err := Codec{}.Unmarshal(mem.BufferSlice{mem.SliceBuffer(b)}, got)
			if (err == nil) != (wantErr == nil) || (err == nil && !proto.Equal(got.Frame, want)) {
				t.Errorf("%T: got %v, %v; want %v, %v", used, got.Frame, err, want, wantErr)
			}
		}
	})
}
