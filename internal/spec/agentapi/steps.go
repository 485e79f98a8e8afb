package agentapi

import (
	"encoding/json"

	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/internal/base/encode"
)

// Request lists steps, which the agent runs in order until one fails. They are sent together because
// starting a process in a node takes longer than most of them. A kind with a result may occur only once.
type Request []Step

// Step is one thing for the agent to do.
type Step struct {
	Kind string
	Args json.RawMessage `json:",omitzero"`
}

// Kind is a kind of step, with the type of its arguments.
type Kind[Args any] string

// With returns a step of this kind.
func (k Kind[Args]) With(args Args) Step { return Step{Kind: string(k), Args: encode.JSON(args)} }

// The steps that have arguments.
const (
	// StepSaveConfig copies the node's configuration files for the checkpoint with an ID.
	StepSaveConfig Kind[string] = "SaveConfig"
	// StepKeepConfig puts the current version of some files into all saved copies.
	StepKeepConfig   Kind[[]string]     = "KeepConfig"
	StepRepairConfig Kind[RepairConfig] = "RepairConfig"
	StepFollowSwap   Kind[FollowSwap]   = "FollowSwap"

	StepEtcd      Kind[Etcd]      = "Etcd"
	StepStageEtcd Kind[StageEtcd] = "StageEtcd"
	StepSwapEtcd  Kind[SwapEtcd]  = "SwapEtcd"

	StepInstall Kind[Install] = "Install"
	// StepCommit and StepRollBack do nothing if the transaction is not pending.
	StepCommit   Kind[Transaction] = "Commit"
	StepRollBack Kind[Transaction] = "RollBack"

	StepRestart      Kind[Restart]      = "Restart"
	StepStopBinary   Kind[StopBinary]   = "StopBinary"
	StepAwaitHealthy Kind[AwaitHealthy] = "AwaitHealthy"
	StepTryPod       Kind[TryPod]       = "TryPod"
	StepTryPlugin    Kind[TryPlugin]    = "TryPlugin"
	// StepPID asks for the main process of a component. The result is 0 if it does not run.
	StepPID              Kind[Daemon]        = "PID"
	StepMissingLibraries Kind[DynamicBinary] = "MissingLibraries"

	// These are the phases of a swap, which needs a stopped kubelet. StepRestoreRuntime or a boot undoes
	// them until StepRecordRuntime.
	StepStopRuntime   Kind[Choice] = "StopRuntime"
	StepUseRuntime    Kind[Choice] = "UseRuntime"
	StepStartRuntime  Kind[Choice] = "StartRuntime"
	StepRecordRuntime Kind[Choice] = "RecordRuntime"

	StepSuspend Kind[Suspend] = "Suspend"
	// StepKill ends the processes of suspended pods.
	StepKill    Kind[[]types.UID] = "Kill"
	StepForget  Kind[Forget]      = "Forget"
	StepRelease Kind[Release]     = "Release"

	// StepAddTodo and StepDropTodo edit the list of the volumes that a reset has yet to restore.
	StepAddTodo  Kind[[]string] = "AddTodo"
	StepDropTodo Kind[[]string] = "DropTodo"
	// StepHold keeps the containers of forgotten pods from starting. StepFill restores the data of those
	// pods that are ready for it within a second, and lets them start. StepUnhold only does the latter.
	StepHold         Kind[[]Seed]       = "Hold"
	StepFill         Kind[[]Seed]       = "Fill"
	StepUnhold       Kind[[]Seed]       = "Unhold"
	StepRecord       Kind[Record]       = "Record"
	StepCompareFiles Kind[CompareFiles] = "CompareFiles"
	// StepFindInitOnly asks for the directories of the emptyDir volumes that only init containers have written.
	StepFindInitOnly Kind[[]InitRun] = "FindInitOnly"

	StepTryPulls     Kind[TryPulls]     = "TryPulls"
	StepRestorePulls Kind[RestorePulls] = "RestorePulls"
	// StepRecordLostPulls stores the keys of the pulls that worked with an earlier runtime, and not with this one.
	StepRecordLostPulls Kind[[]string] = "RecordLostPulls"

	StepInspect        Kind[Inspect]        = "Inspect"
	StepInspectRuntime Kind[InspectRuntime] = "InspectRuntime"
	StepMeasure        Kind[Measure]        = "Measure"
	StepVolumes        Kind[ListVolumes]    = "Volumes"
	// StepDefaultOCI asks the named runtime which OCI runtime it uses for a pod without a RuntimeClass. The
	// node may not have recorded that runtime yet.
	StepDefaultOCI Kind[string] = "DefaultOCI"
)

// The steps that have no arguments.
var (
	// StepTakeOver makes a node of another release boot with the agent that answers.
	StepTakeOver = Step{Kind: "TakeOver"}
	// StepUnstage removes StagedDir.
	StepUnstage = Step{Kind: "Unstage"}
	// StepRestoreRuntime starts the recorded runtime, and then the kubelet.
	StepRestoreRuntime = Step{Kind: "RestoreRuntime"}
	// StepGenerated asks for digests of the files as kluster has generated them.
	StepGenerated = Step{Kind: "Generated"}
	// StepCheckConfig fails if the runtime would not start again with its configuration files.
	StepCheckConfig = Step{Kind: "CheckConfig"}
	// StepCheckControlPlane fails unless the node's control plane components are healthy.
	StepCheckControlPlane = Step{Kind: "CheckControlPlane"}
	// StepClearHistory drops the kept logs, exits and deleted objects.
	StepClearHistory = Step{Kind: "ClearHistory"}
	StepConfig       = Step{Kind: "Config"}
	// StepImages works like Node.Images, but also while the kubelet is stopped.
	StepImages = Step{Kind: "Images"}
	// StepUnusedSettings asks for the user's settings that have no effect.
	StepUnusedSettings = Step{Kind: "UnusedSettings"}
	// StepPullSetup asks for a digest of the files that affect pulls.
	StepPullSetup = Step{Kind: "PullSetup"}
)
