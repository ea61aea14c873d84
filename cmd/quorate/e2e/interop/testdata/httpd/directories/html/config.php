<?php // source
