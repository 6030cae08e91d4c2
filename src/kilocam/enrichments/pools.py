"""The types of the worker pools of enrichments."""

from kilocam.analysis.workers.worker_pool import WorkerPool
from kilocam.core.types.analysis_results import EmbeddingOutcome
from kilocam.enrichments.audio.types import AudioOutcome, AudioTask
from kilocam.enrichments.captions.crop import CropOutcome, CropTask
from kilocam.enrichments.embeddings.types import ObjectEmbeddingTask, TextEmbeddingTask

AudioPool = WorkerPool[AudioTask, AudioOutcome]
CropPool = WorkerPool[CropTask, CropOutcome]
ObjectEmbeddingPool = WorkerPool[ObjectEmbeddingTask, EmbeddingOutcome]
TextEmbeddingPool = WorkerPool[TextEmbeddingTask, EmbeddingOutcome]
