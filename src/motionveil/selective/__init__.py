"""The method of Ilic et al. (CVPR 2024), in one pass: templates, saliency, and the blend with noise."""
