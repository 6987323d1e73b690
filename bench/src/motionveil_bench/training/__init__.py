"""The training and evaluation loops, shared by all networks."""

from .fitting import Fitted, TrainingProgress, fit
from .history import is_finished, load_trained
from .loading import TrainingSet, ViewSet, predict
from .settings import Training, make_fabric, random_numbers
