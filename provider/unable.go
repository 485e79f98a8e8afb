package provider

import (
	"context"
	"io"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/kluster-project/kluster/internal/failure"
)

// Unable stands for an ability that a provider lacks. It is the reason, and the error of
// every call.
type Unable string

// Lacks gives the reason why an ability is missing, nil if it is there.
func Lacks(ability any) error {
	if why, ok := ability.(Unable); ok {
		return why
	}
	return nil
}

func (u Unable) Error() string { return string(u) }

// ExitCode is that of a host that cannot do what was asked.
func (Unable) ExitCode() int { return failure.CodeHost }

// Images fails.
func (u Unable) Images(context.Context, Selector) ([]Image, error) { return nil, u }

// Image fails.
func (u Unable) Image(context.Context, string) (Image, error) { return Image{}, u }

// LoadImage fails.
func (u Unable) LoadImage(context.Context, string, v1.Image, func(int64, int64)) error { return u }

// ReadImage fails.
func (u Unable) ReadImage(context.Context, string, map[string]bool, func(ImageLayer, io.Reader) error) (ImageContent, error) {
	return ImageContent{}, u
}

// OpenImage fails.
func (u Unable) OpenImage(context.Context, string, map[string]bool) (ImageFiles, error) {
	return nil, u
}

// TagImage fails.
func (u Unable) TagImage(context.Context, string, string) error { return u }

// RemoveImage fails.
func (u Unable) RemoveImage(context.Context, string) error { return u }

// PauseNode fails.
func (u Unable) PauseNode(context.Context, string) error { return u }

// UnpauseNode fails.
func (u Unable) UnpauseNode(context.Context, string) error { return u }

// Connect fails.
func (u Unable) Connect(context.Context, string, string, []string) error { return u }

// Disconnect fails.
func (u Unable) Disconnect(context.Context, string, string) error { return u }

// Volumes fails.
func (u Unable) Volumes(context.Context, Selector) ([]Volume, error) { return nil, u }

// RemoveUnused fails.
func (u Unable) RemoveUnused(context.Context, string) error { return u }
