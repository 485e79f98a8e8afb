package provider

import (
	"context"
	"io"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/kluster-project/kluster/internal/base/failure"
)

// Unable is a stub for an optional feature that a provider does not support. The string explains
// why, and the stub's methods return it as their error.
type Unable string

// Lacks returns an error that explains why an optional feature is unsupported, or nil if it is
// supported. The argument is a field of Abilities.
func Lacks(ability any) error {
	if why, ok := ability.(Unable); ok {
		return why
	}
	return nil
}

func (u Unable) Error() string { return string(u) }

// ExitCode returns the exit status for a host that does not support the requested operation.
func (Unable) ExitCode() int { return failure.CodeHost }

// Images returns u as the error.
func (u Unable) Images(context.Context, Selector) ([]Image, error) { return nil, u }

// Image returns u as the error.
func (u Unable) Image(context.Context, string) (Image, error) { return Image{}, u }

// LoadImage returns u as the error.
func (u Unable) LoadImage(context.Context, string, v1.Image, func(int64, int64)) error { return u }

// ReadImage returns u as the error.
func (u Unable) ReadImage(context.Context, string, map[string]bool, func(ImageLayer, io.Reader) error) (ImageContent, error) {
	return ImageContent{}, u
}

// OpenImage returns u as the error.
func (u Unable) OpenImage(context.Context, string, map[string]bool) (ImageFiles, error) {
	return nil, u
}

// TagImage returns u as the error.
func (u Unable) TagImage(context.Context, string, string) error { return u }

// RemoveImage returns u as the error.
func (u Unable) RemoveImage(context.Context, string) error { return u }

// PauseNode returns u as the error.
func (u Unable) PauseNode(context.Context, string) error { return u }

// UnpauseNode returns u as the error.
func (u Unable) UnpauseNode(context.Context, string) error { return u }

// Connect returns u as the error.
func (u Unable) Connect(context.Context, string, string, []string) error { return u }

// Disconnect returns u as the error.
func (u Unable) Disconnect(context.Context, string, string) error { return u }

// Volumes returns u as the error.
func (u Unable) Volumes(context.Context, Selector) ([]Volume, error) { return nil, u }

// RemoveUnused returns u as the error.
func (u Unable) RemoveUnused(context.Context, string) error { return u }
